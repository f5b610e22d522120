/* The least that three durable copies cost on a machine: the system calls of lockstep's way, and nothing else.
 *
 * usage: floor PORT FOLDER VALUE_SIZE KEYS LEADER_PORT
 *
 * A leader at PORT and two followers serve SETs and GETs whose keys have 16 bytes, as those of `lockstep bench` and
 * redis-benchmark have. The followers dial LEADER_PORT, which is PORT or a relay to it. The first follower serves
 * clients at PORT + 1, and passes their requests on to the leader.
 *
 * A batch goes to both followers and to three disks, and is answered when two have it. The second follower gets several
 * small batches at a time, as under thrifty replication. Reads wait for one round trip to another node. The log is one
 * file that is written round and round, the data an array, and what to do on the loop and when to sleep is decided as
 * in a node. There are no checksums, sessions, elections or checkpoints, and nothing is ever read back. */
#include <err.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/uio.h>
#include <unistd.h>

#include "host/real/clock.h"
#include "host/real/demand.h"
#include "host/real/vigil.h"
#include "loopback.h"
#include "protocol/consensus/shared/thrift.h"

enum {
    GET_SIZE = 36,              /* of a request, */
    DIGITS_AT = 22,             /* and where its key's number is */
    SMALL_VALUE_SIZE_MAX = 100, /* larger values are only written, and without pipelines */
    PIPELINE_MAX = 16,
    SOCKETS_MAX = 1024,
    BATCH_SIZE_MAX = 16 << 20,
    BLOCK_SIZE = 4096,
    WRITE_SIZE_MAX = 4 << 20,
    INLINE_SIZE_MAX = 32 << 10,
    LOG_SIZE = 64 << 20,
};

/* Of a message between the nodes. Behind it come `size` bytes of SETs. */
struct head {
    uint64_t batch, round, size;
    uint64_t sets, gets; /* numbers that a follower gives its clients' requests; the leader returns them when done */
};

struct message {
    struct head head;
    char bytes[BATCH_SIZE_MAX];
};

static uint64_t greater(uint64_t one, uint64_t two)
{
    return one > two ? one : two;
}

/* ---- the data ---- */

static char *values;
static size_t value_size, keys, set_size;

static char *value_of(const char *request)
{
    return values + strtoul(request + DIGITS_AT, NULL, 10) % keys * value_size;
}

static void execute(const char *requests, size_t size)
{
    for (const char *set = requests; set < requests + size; set += set_size)
        memcpy(value_of(set), set + set_size - value_size - 2, value_size);
}

/* ---- the loop and the log, of each node ---- */

static int loop, bell;
static struct demand demand;
static struct {
    _Alignas(BLOCK_SIZE) char bytes[WRITE_SIZE_MAX];
    int fd;
    sem_t given;
    bool busy;
    size_t offset, size, unwritten;
    uint64_t appended, writing, stored; /* batches */
} wal;

static void watch(int fd)
{
    if (epoll_ctl(loop, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN, .data.fd = fd}) != 0)
        err(1, "epoll_ctl");
}

static void write_blocks(void)
{
    for (size_t left = wal.size, size; left > 0; left -= size) {
        size = left < WRITE_SIZE_MAX ? left : WRITE_SIZE_MAX;
        if (wal.offset + size > LOG_SIZE)
            wal.offset = 0;
        if (pwrite(wal.fd, wal.bytes, size, (off_t)wal.offset) != (ssize_t)size)
            err(1, "the log cannot be written");
        wal.offset += size;
    }
}

static void *write_what_is_given(void *nothing)
{
    while (sem_wait(&wal.given) == 0) {
        write_blocks();
        (void)eventfd_write(bell, 1);
    }
    return nothing;
}

static void open_node(const char *folder, int node)
{
    char path[4096];
    pthread_t thread;
    snprintf(path, sizeof path, "%s/log-%d", folder, node);
    if ((wal.fd = open(path, O_WRONLY | O_CREAT | O_DIRECT | O_DSYNC, 0600)) < 0)
        err(1, "%s", path);
    memset(wal.bytes, 'w', sizeof wal.bytes);
    wal.size = LOG_SIZE;
    write_blocks();
    loop = epoll_create1(0);
    watch(bell = eventfd(0, 0));
    if (sem_init(&wal.given, 0, 0) != 0 || pthread_create(&thread, NULL, write_what_is_given, NULL) != 0)
        errx(1, "there is no thread for the log");
}

static bool write_blocks_loop(void)
{
    return wal.unwritten < INLINE_SIZE_MAX && !demand_is_high(&demand);
}

/* True: it is done. */
static bool write_begin(void)
{
    if (wal.busy || wal.unwritten == 0)
        return false;
    demand_write_begun(&demand, 1);
    wal.busy = !write_blocks_loop();
    wal.size = (wal.unwritten + BLOCK_SIZE - 1) / BLOCK_SIZE * BLOCK_SIZE;
    wal.unwritten = 0;
    wal.writing = wal.appended;
    if (wal.busy) {
        sem_post(&wal.given);
        return false;
    }
    write_blocks();
    wal.stored = wal.writing;
    return true;
}

static void write_end(void)
{
    eventfd_t rings;
    (void)eventfd_read(bell, &rings);
    wal.busy = false;
    wal.stored = wal.writing;
}

/* ---- clients, of the leader and of a follower ---- */

/* Answers that wait for a batch, a round or the leader, in its order. */
struct queue {
    uint32_t first, end;
    struct waiting {
        int fd;
        uint64_t until;
        size_t size;
        char bytes[PIPELINE_MAX * (SMALL_VALUE_SIZE_MAX + 8)];
    } list[SOCKETS_MAX];
};

static struct queue sets, gets;
static struct message out;
static struct vigil vigil;
static char value_prefix[16];
static size_t value_prefix_size;

static struct waiting *enqueue(struct queue *queue, int fd, uint64_t until)
{
    struct waiting *waiting = &queue->list[queue->end++ % SOCKETS_MAX];
    waiting->fd = fd;
    waiting->until = until;
    waiting->size = 0;
    return waiting;
}

static bool waits_beyond(const struct queue *queue, uint64_t number)
{
    return queue->first != queue->end && queue->list[(queue->end - 1) % SOCKETS_MAX].until > number;
}

static void add(struct waiting *waiting, const void *bytes, size_t size)
{
    memcpy(waiting->bytes + waiting->size, bytes, size);
    waiting->size += size;
}

static void add_sets(const char *requests, size_t size)
{
    if (out.head.size + size > BATCH_SIZE_MAX)
        errx(1, "the clients send more than %d bytes at once", BATCH_SIZE_MAX);
    memcpy(out.bytes + out.head.size, requests, size);
    out.head.size += size;
}

/* The load sends each pipeline in one go, so only large values come in pieces. What it has left unanswered is sent to
 * nobody before the next load connects. A client that sends other commands is dropped. */
static void take_requests(int client, uint64_t sets_until, uint64_t gets_until)
{
    static struct piece {
        char *bytes;
        size_t size;
    } pieces[SOCKETS_MAX];
    struct piece *piece = &pieces[client];
    bool large = value_size > SMALL_VALUE_SIZE_MAX;
    char small[PIPELINE_MAX * (GET_SIZE + SMALL_VALUE_SIZE_MAX + 8)], *in = small;
    if (large && piece->bytes == NULL && (piece->bytes = malloc(set_size)) == NULL)
        err(1, "malloc");
    if (large)
        in = piece->bytes;
    ssize_t count = recv(client, in + piece->size, large ? set_size - piece->size : sizeof small, 0);
    if (count > 0 && large && (piece->size += (size_t)count) < set_size)
        return;
    size_t size = count <= 0 ? 0 : large ? set_size : (size_t)count;
    piece->size = 0;
    if (size > 0 && size % set_size == 0 && size <= PIPELINE_MAX * set_size && in[8] == 'S') {
        struct waiting *waiting = enqueue(&sets, client, sets_until);
        for (size_t at = 0; at < size; at += set_size)
            add(waiting, "+OK\r\n", 5);
        add_sets(in, size);
    } else if (size > 0 && size % GET_SIZE == 0 && size <= PIPELINE_MAX * GET_SIZE && in[8] == 'G' && !large) {
        struct waiting *waiting = enqueue(&gets, client, gets_until);
        for (size_t at = 0; at < size; at += GET_SIZE) {
            add(waiting, value_prefix, value_prefix_size);
            add(waiting, value_of(in + at), value_size);
            add(waiting, "\r\n", 2);
        }
    } else {
        close(client);
    }
}

static void answer_up_to(struct queue *queue, uint64_t reached)
{
    uint32_t first = queue->first;
    for (; queue->first != queue->end && queue->list[queue->first % SOCKETS_MAX].until <= reached; queue->first++) {
        const struct waiting *waiting = &queue->list[queue->first % SOCKETS_MAX];
        (void)send(waiting->fd, waiting->bytes, waiting->size, 0);
    }
    demand.answers += queue->first - first;
    vigil_answered(&vigil, queue->first - first, clock_monotone_ns());
}

static int await(struct epoll_event events[SOCKETS_MAX])
{
    int64_t now_ns = clock_monotone_ns(), until_ns = now_ns + VIGIL_USUAL_NS;
    bool awake = vigil_is_due(&vigil, now_ns);
    int count = epoll_wait(loop, events, SOCKETS_MAX, awake ? 0 : -1);
    if (!awake || count != 0)
        return count;
    while (count == 0 && now_ns < until_ns) {
        (void)sched_yield();
        count = epoll_wait(loop, events, SOCKETS_MAX, 0);
        now_ns = clock_monotone_ns();
    }
    vigil_ended(&vigil, count != 0, until_ns, now_ns);
    return count != 0 ? count : epoll_wait(loop, events, SOCKETS_MAX, -1);
}

/* ---- links between the nodes ---- */

static struct link {
    int fd;
    struct head heard; /* the greatest of each number */
    size_t filled;
    char in[2 * sizeof(struct message)];
} links[2]; /* the leader's to its followers; a follower has only the first */

static void take_messages(struct link *link, void (*take)(int fd, const struct head *head, const char *requests))
{
    ssize_t count = recv(link->fd, link->in + link->filled, sizeof link->in - link->filled, 0);
    if (count <= 0)
        errx(1, "another node has gone");
    link->filled += (size_t)count;
    size_t at = 0;
    for (struct head head; link->filled - at >= sizeof head; at += sizeof head + head.size) {
        memcpy(&head, link->in + at, sizeof head);
        if (link->filled - at - sizeof head < head.size)
            break;
        take(link->fd, &head, link->in + at + sizeof head);
        link->heard = (struct head){.batch = greater(head.batch, link->heard.batch),
                                    .round = greater(head.round, link->heard.round),
                                    .sets = greater(head.sets, link->heard.sets),
                                    .gets = greater(head.gets, link->heard.gets)};
    }
    if (at > 0)
        memmove(link->in, link->in + at, link->filled -= at);
}

/* ---- a follower ---- */

static void take_batch(int leader, const struct head *head, const char *requests)
{
    (void)leader;
    execute(requests, head->size);
    wal.unwritten += head->size;
    wal.appended = greater(head->batch, wal.appended);
}

/* Passes on the SETs of this turn, and asks about the GETs unless a question is under way. */
static void tell_leader(struct head *told)
{
    const struct head *heard = &links[0].heard;
    bool asks = waits_beyond(&gets, told->gets) && heard->gets == told->gets;
    if (!asks && out.head.size == 0 && heard->round == told->round && wal.stored == told->batch)
        return;
    told->batch = out.head.batch = wal.stored;
    told->round = out.head.round = heard->round;
    out.head.sets = out.head.size > 0 ? ++told->sets : 0;
    out.head.gets = asks ? ++told->gets : 0;
    (void)send(links[0].fd, &out, sizeof out.head + out.head.size, 0);
    out.head.size = 0;
}

/* Without clients if `door` is -1. */
static _Noreturn void follow(int door)
{
    watch(links[0].fd);
    if (door >= 0)
        watch(door);
    for (struct head told = {0};;) {
        struct epoll_event events[SOCKETS_MAX];
        for (int i = 0, count = await(events); i < count; i++) {
            int fd = events[i].data.fd;
            if (fd == door)
                watch(accept(door, NULL, NULL));
            else if (fd == bell)
                write_end();
            else if (fd == links[0].fd)
                take_messages(&links[0], take_batch);
            else
                take_requests(fd, told.sets + 1, told.gets + 1);
        }
        demand.messages += links[0].heard.round > told.round;
        tell_leader(&told);
        if (!write_blocks_loop())
            (void)write_begin();
        answer_up_to(&gets, links[0].heard.gets);
        answer_up_to(&sets, links[0].heard.sets);
        if (write_begin())
            tell_leader(&told);
    }
}

/* ---- the leader ---- */

static void take_passed_on(int follower, const struct head *head, const char *requests)
{
    add_sets(requests, head->size);
    if (head->sets > 0)
        add(enqueue(&sets, follower, out.head.batch + 1), &(struct head){.sets = head->sets}, sizeof *head);
    if (head->gets > 0)
        (void)send(follower, &(struct head){.gets = head->gets}, sizeof *head, 0);
}

/* No follower fails here, so what is withheld can wait for the next batch, and needs no timer. */
static void send_thriftily(int follower, const void *message, size_t size)
{
    static char withheld[THRIFT_BYTES_MAX];
    static size_t withheld_size;
    static int64_t due_ns;
    int64_t now_ns = clock_monotone_ns();
    if (now_ns < due_ns && withheld_size + size <= sizeof withheld) {
        memcpy(withheld + withheld_size, message, size);
        withheld_size += size;
        return;
    }
    (void)!writev(follower, (struct iovec[]){{withheld, withheld_size}, {(void *)message, size}}, 2);
    withheld_size = 0;
    due_ns = now_ns + THRIFT_USUAL_NS - THRIFT_USUAL_NS / 4;
}

static void send_batch(void)
{
    bool asks = waits_beyond(&gets, out.head.round) && links[0].heard.round == out.head.round;
    out.head.round += asks;
    wal.appended = out.head.batch += out.head.size > 0;
    if (asks || out.head.size > 0)
        (void)send(links[0].fd, &out, sizeof out.head + out.head.size, 0);
    uint64_t round = out.head.round;
    out.head.round = 0;
    if (out.head.size > 0)
        send_thriftily(links[1].fd, &out, sizeof out.head + out.head.size);
    execute(out.bytes, out.head.size);
    wal.unwritten += out.head.size;
    out.head = (struct head){.batch = out.head.batch, .round = round};
}

static void answer(void)
{
    uint64_t one = links[0].heard.batch, two = links[1].heard.batch;
    uint64_t least = one < two ? one : two, most = greater(one, two);
    answer_up_to(&gets, links[0].heard.round);
    answer_up_to(&sets, wal.stored < least ? least : wal.stored > most ? most : wal.stored);
}

static _Noreturn void lead(int door)
{
    watch(door);
    watch(links[0].fd);
    watch(links[1].fd);
    for (;;) {
        struct epoll_event events[SOCKETS_MAX];
        for (int i = 0, count = await(events); i < count; i++) {
            int fd = events[i].data.fd;
            if (fd == door)
                watch(accept(door, NULL, NULL));
            else if (fd == bell)
                write_end();
            else if (fd == links[0].fd || fd == links[1].fd)
                take_messages(&links[fd == links[1].fd], take_passed_on);
            else
                take_requests(fd, out.head.batch + 1, out.head.round + 1);
        }
        send_batch();
        if (write_blocks_loop())
            answer();
        (void)write_begin();
        answer();
    }
}

int main(int argc, char **argv)
{
    if (argc != 6)
        errx(2, "usage: floor PORT FOLDER VALUE_SIZE KEYS LEADER_PORT");
    value_size = strtoul(argv[3], NULL, 10);
    keys = strtoul(argv[4], NULL, 10);
    value_prefix_size = (size_t)snprintf(value_prefix, sizeof value_prefix, "$%zu\r\n", value_size);
    set_size = GET_SIZE + value_prefix_size + value_size + 2;
    if (keys == 0 || (values = calloc(keys, value_size)) == NULL)
        errx(1, "there is no memory for %s values of %s bytes", argv[4], argv[3]);
    signal(SIGPIPE, SIG_IGN);
    int door = loopback_listen(atoi(argv[1]));
    for (int i = 0; i < 2; i++) {
        int leader = loopback_dial(atoi(argv[5]));
        if (leader < 0)
            err(1, "port %s", argv[5]);
        links[i].fd = accept(door, NULL, NULL);
        if (fork() == 0) {
            (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
            links[0].fd = leader;
            int own_door = i == 0 ? loopback_listen(atoi(argv[1]) + 1) : -1;
            open_node(argv[2], i + 1);
            follow(own_door);
        }
        close(leader);
    }
    open_node(argv[2], 0);
    lead(door);
}
