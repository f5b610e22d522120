/* The least that three durable copies cost on a machine: the system calls of lockstep's way, and nothing else.
 *
 * usage: floor PORT FOLDER
 *
 * A leader and two followers serve the SETs and GETs of `lockstep bench`, with its usual keys and values. A batch goes
 * to both followers and to three disks, and is answered when two have it; reads wait for one round to a follower. The
 * log is one file that is written round and round, the data an array, and what to do on the loop and when to sleep is
 * decided as in a node. There are no checksums, sessions, elections or checkpoints, and nothing is ever read back. */
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netinet/tcp.h>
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
#include <unistd.h>

#include "host/real/clock.h"
#include "host/real/demand.h"
#include "host/real/vigil.h"

enum {
    KEYS = 100000,
    VALUE_SIZE = 100,
    SET_SIZE = 144, /* of a request, */
    GET_SIZE = 36,
    DIGITS_AT = 22, /* and where its parts are */
    VALUE_AT = 42,
    PIPELINE_MAX = 16,
    SOCKETS_MAX = 1024,
    BATCH_SIZE_MAX = SOCKETS_MAX * PIPELINE_MAX * SET_SIZE,
    BLOCK_SIZE = 4096,
    INLINE_SIZE_MAX = 32 << 10,
    LOG_SIZE = 64 << 20,
};

/* Both ways. Behind the leader's come `size` bytes of SETs. */
struct head {
    uint64_t batch, round, size;
};

/* ---- the data ---- */

static char values[KEYS][VALUE_SIZE];

static char *value_of(const char *request)
{
    return values[strtoul(request + DIGITS_AT, NULL, 10) % KEYS];
}

static void execute(const char *sets, size_t size)
{
    for (size_t at = 0; at < size; at += SET_SIZE)
        memcpy(value_of(sets + at), sets + at + VALUE_AT, VALUE_SIZE);
}

/* ---- the loop and the log, of each node ---- */

static int loop, bell;
static struct demand demand;
static struct {
    _Alignas(BLOCK_SIZE) char bytes[BATCH_SIZE_MAX];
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
    if (pwrite(wal.fd, wal.bytes, wal.size, (off_t)wal.offset) != (ssize_t)wal.size)
        err(1, "the log cannot be written");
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
    for (wal.size = 1 << 20; wal.offset < LOG_SIZE; wal.offset += wal.size)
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
    demand_write_begun(&demand);
    wal.busy = !write_blocks_loop();
    wal.offset = wal.offset + wal.size + BATCH_SIZE_MAX > LOG_SIZE ? 0 : wal.offset + wal.size;
    wal.size = wal.unwritten < BATCH_SIZE_MAX ? (wal.unwritten + BLOCK_SIZE - 1) / BLOCK_SIZE * BLOCK_SIZE
                                              : BATCH_SIZE_MAX;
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

/* ---- a follower ---- */

/* Returns the last round. */
static uint64_t take_batches(int leader, uint64_t round)
{
    static char in[2 * BATCH_SIZE_MAX];
    static size_t filled;
    ssize_t count = recv(leader, in + filled, sizeof in - filled, 0);
    if (count <= 0)
        exit(0);
    filled += (size_t)count;
    size_t at = 0;
    for (struct head head; filled - at >= sizeof head; at += sizeof head + head.size) {
        memcpy(&head, in + at, sizeof head);
        if (filled - at - sizeof head < head.size)
            break;
        execute(in + at + sizeof head, head.size);
        wal.unwritten += head.size;
        wal.appended = head.batch;
        round = head.round > round ? head.round : round;
    }
    memmove(in, in + at, filled -= at);
    return round;
}

static _Noreturn void follow(int leader)
{
    watch(leader);
    for (struct head told = {0};;) {
        struct epoll_event events[2];
        uint64_t round = told.round;
        for (int i = epoll_wait(loop, events, 2, -1); i-- > 0;)
            if (events[i].data.fd == bell)
                write_end();
            else
                round = take_batches(leader, round);
        demand.messages += round > told.round;
        do {
            if (round > told.round || wal.stored > told.batch) {
                told = (struct head){.batch = wal.stored, .round = round};
                (void)send(leader, &told, sizeof told, 0);
            }
        } while (write_begin());
    }
}

/* ---- the leader ---- */

/* Answers that wait for a batch or a round, in its order. */
struct queue {
    uint32_t first, end;
    struct waiting {
        int fd;
        uint64_t until;
        size_t size;
        char bytes[PIPELINE_MAX * (VALUE_SIZE + 8)];
    } list[SOCKETS_MAX];
};

static struct queue sets, gets;
static struct {
    struct head head;
    char bytes[BATCH_SIZE_MAX];
} out;
static struct head acknowledged[2];
static struct vigil vigil;

static void add(struct waiting *waiting, const char *bytes, size_t size)
{
    memcpy(waiting->bytes + waiting->size, bytes, size);
    waiting->size += size;
}

/* The load sends each pipeline in one go. What it has left unanswered is sent to nobody before the next load connects.
 */
static void take_requests(int client)
{
    char in[PIPELINE_MAX * SET_SIZE];
    ssize_t count = recv(client, in, sizeof in, 0);
    if (count <= 0) {
        close(client);
        return;
    }
    bool writes = count % SET_SIZE == 0 && in[1] == '3';
    if (!writes && (count % GET_SIZE != 0 || count > PIPELINE_MAX * GET_SIZE))
        errx(1, "these are not the requests of lockstep bench");
    struct queue *queue = writes ? &sets : &gets;
    struct waiting *waiting = &queue->list[queue->end++ % SOCKETS_MAX];
    waiting->fd = client;
    waiting->until = (writes ? out.head.batch : out.head.round) + 1;
    waiting->size = 0;
    for (ssize_t at = 0; at < count; at += writes ? SET_SIZE : GET_SIZE) {
        add(waiting, writes ? "+OK\r\n" : "$100\r\n", writes ? 5 : 6);
        if (writes)
            continue;
        add(waiting, value_of(in + at), VALUE_SIZE);
        add(waiting, "\r\n", 2);
    }
    if (writes) {
        execute(in, (size_t)count);
        memcpy(out.bytes + out.head.size, in, (size_t)count);
        out.head.size += (uint64_t)count;
    }
}

static void take_acknowledgements(int follower, struct head *last)
{
    struct head in[64];
    ssize_t count = recv(follower, in, sizeof in, 0);
    if (count <= 0 || count % (ssize_t)sizeof *in != 0)
        errx(1, "a follower has gone");
    *last = in[(size_t)count / sizeof *in - 1];
}

static void send_batch(const int followers[2])
{
    bool asks = gets.first != gets.end && gets.list[(gets.end - 1) % SOCKETS_MAX].until > out.head.round &&
                acknowledged[0].round == out.head.round;
    out.head.round += asks;
    wal.appended = out.head.batch += out.head.size > 0;
    if (asks || out.head.size > 0)
        (void)send(followers[0], &out, sizeof out.head + out.head.size, 0);
    uint64_t round = out.head.round;
    out.head.round = 0;
    if (out.head.size > 0)
        (void)send(followers[1], &out, sizeof out.head + out.head.size, 0);
    wal.unwritten += out.head.size;
    out.head = (struct head){.batch = out.head.batch, .round = round};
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

static void answer(void)
{
    uint64_t one = acknowledged[0].batch, two = acknowledged[1].batch;
    uint64_t least = one < two ? one : two, most = one < two ? two : one;
    answer_up_to(&gets, acknowledged[0].round);
    answer_up_to(&sets, wal.stored < least ? least : wal.stored > most ? most : wal.stored);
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

static _Noreturn void lead(int door, const int followers[2])
{
    watch(door);
    watch(followers[0]);
    watch(followers[1]);
    for (;;) {
        struct epoll_event events[SOCKETS_MAX];
        for (int i = 0, count = await(events); i < count; i++) {
            int fd = events[i].data.fd;
            if (fd == door)
                watch(accept(door, NULL, NULL));
            else if (fd == bell)
                write_end();
            else if (fd == followers[0] || fd == followers[1])
                take_acknowledgements(fd, &acknowledged[fd == followers[1]]);
            else
                take_requests(fd);
        }
        send_batch(followers);
        if (write_blocks_loop())
            answer();
        (void)write_begin();
        answer();
    }
}

static int open_socket(void)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) != 0)
        err(1, "socket");
    return fd;
}

int main(int argc, char **argv)
{
    if (argc != 3)
        errx(2, "usage: floor PORT FOLDER");
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons((uint16_t)atoi(argv[1])), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int door = open_socket(), followers[2];
    signal(SIGPIPE, SIG_IGN);
    if (bind(door, (const struct sockaddr *)&address, sizeof address) != 0 || listen(door, SOCKETS_MAX) != 0)
        err(1, "port %s", argv[1]);
    for (int i = 0; i < 2; i++) {
        int leader = open_socket();
        if (connect(leader, (const struct sockaddr *)&address, sizeof address) != 0)
            err(1, "connect");
        followers[i] = accept(door, NULL, NULL);
        if (fork() == 0) {
            (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
            open_node(argv[2], i + 1);
            follow(leader);
        }
        close(leader);
    }
    open_node(argv[2], 0);
    lead(door, followers);
}
