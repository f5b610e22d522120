/* Stations on loopback, several in one process. tests/process_groups_test.py kills real ones. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "host/real/clock.h"
#include "host/real/port_testing.h"
#include "host/real/thread.h"
#include "lockstep_group.h"
#include "lockstep_logging.h"

enum { COUNT = 2, PATIENCE_S = 60, THREADS = 4, EACH = 2000 };

static struct side {
    struct lockstep_station *station;
    struct lockstep_group *group;
    _Atomic size_t members, delivered;
    uint32_t next[THREADS];
    bool disorder;
    int said_waits, said_silent;
    char log[LOCKSTEP_WHY_SIZE];
} sides[COUNT];

static char peers[128];
static int ports[COUNT];

static void on_log(void *context, enum lockstep_log_level level, const char *sentence)
{
    (void)level;
    snprintf(((struct side *)context)->log, LOCKSTEP_WHY_SIZE, "%s", sentence);
}

static void on_view(void *context, const struct lockstep_view *view)
{
    ((struct side *)context)->members = view->member_count;
}

static void on_deliver(void *context, const struct lockstep_message *message)
{
    struct side *side = context;
    uint32_t said[2];
    memcpy(said, message->data, sizeof said);
    side->disorder |= said[1] != side->next[said[0]]++;
    side->delivered++;
}

static void choose_ports(void)
{
    ports[0] = free_port();
    ports[1] = free_port();
    snprintf(peers, sizeof peers, "1=127.0.0.1:%d,2=127.0.0.1:%d", ports[0], ports[1]);
}

/* No timeout can explain what the tests see. */
static struct lockstep_station_options options_of(int at, enum lockstep_transport transport)
{
    struct lockstep_station_options options;
    lockstep_station_options_init(&options);
    options.id = (uint32_t)at + 1;
    options.peers = peers;
    options.transport = transport;
    options.heartbeat_ms = 20;
    options.timeout_ms = 600000;
    options.log = on_log;
    options.log_context = &sides[at];
    return options;
}

static void start(struct lockstep_station_options options)
{
    struct side *side = options.log_context;
    *side = (struct side){0};
    assert_int_equal(lockstep_station_open(&options, &side->station, NULL, 0), LOCKSTEP_OK);
    struct lockstep_group_options how = {sizeof how, side, .deliver = on_deliver, .view = on_view};
    assert_int_equal(lockstep_group_join(side->station, "group", &how, &side->group), LOCKSTEP_OK);
}

static void stop(int at)
{
    lockstep_station_close(sides[at].station);
    sides[at].station = NULL;
}

static void work(int64_t since_ns)
{
    assert_true(clock_monotone_ns() - since_ns < PATIENCE_S * NS_PER_S);
    for (int at = 0; at < COUNT; at++)
        if (sides[at].station == NULL || lockstep_station_dispatch(sides[at].station, 1) < 0)
            usleep(1000);
}

#define WORK_UNTIL(condition)                                                                                          \
    for (int64_t since_ns = clock_monotone_ns(); !(condition);)                                                        \
    work(since_ns)

static void refused(struct lockstep_station_options options, int error, const char *words)
{
    struct lockstep_station *station;
    char why[LOCKSTEP_WHY_SIZE];
    assert_int_equal(lockstep_station_open(&options, &station, why, sizeof why), error);
    if (strstr(why, words) == NULL)
        fail_msg("'%s' does not say '%s'", why, words);
}

#define REFUSED(error, words, ...)                                                                                     \
    refused((struct lockstep_station_options){sizeof(struct lockstep_station_options), __VA_ARGS__},                   \
            LOCKSTEP_ERROR_##error, words)

static void bad_options_are_named(void **state)
{
    (void)state;
    choose_ports();
    refused((struct lockstep_station_options){0}, LOCKSTEP_ERROR_INVALID, "lockstep_station_options_init");
    REFUSED(INVALID, "options.id is 0", .id = 0);
    REFUSED(INVALID, "options.peers does not list", .id = 3, .peers = peers);
    char many[2048] = "1=127.0.0.1:1";
    for (int id = 2; id <= 100; id++)
        snprintf(many + strlen(many), sizeof many - strlen(many), ",%d=127.0.0.1:%d", id, id);
    REFUSED(INVALID, "lists 100 stations; a cluster has at most 32", .id = 1, .peers = many);
    REFUSED(INVALID, "port is missing", .id = 1, .peers = "1=127.0.0.1");
    REFUSED(INVALID, "options.multicast", .id = 1, .peers = "1=239.1.2.3:1,2=127.0.0.1:1");
    REFUSED(INVALID, "mixes", .id = 1, .peers = "1=127.0.0.1:1,2=[::1]:1", .transport = LOCKSTEP_UDP);
    REFUSED(INVALID, "options.transport", .id = 1, .transport = 7);
    REFUSED(INVALID, "LOCKSTEP_UDP", .id = 1, .multicast = "239.1.2.3:7000");
    REFUSED(INVALID, "multicast address", .id = 1, .transport = LOCKSTEP_UDP, .multicast = "127.0.0.1:7000");
    REFUSED(INVALID, "at most 65463", .id = 1, .transport = LOCKSTEP_UDP, .datagram_bytes_max = 65464);
    REFUSED(INVALID, "at least 16", .id = 1, .key = "short", .key_size = 5);
    REFUSED(INVALID, "heartbeat", .id = 1, .detector = "guess");
    REFUSED(INVALID, "twice heartbeat_ms", .id = 1, .heartbeat_ms = 100, .timeout_ms = 100);
    REFUSED(MEMORY, "memory_bytes_max", .id = 1, .memory_bytes_max = 100000);
    /* Before any socket is made. The address is one for documentation. */
    REFUSED(PERMISSION, "options.key", .id = 1, .peers = "1=127.0.0.1:1,2=192.0.2.1:1");
    for (enum lockstep_transport transport = LOCKSTEP_TCP; transport <= LOCKSTEP_UDP; transport++) {
        start(options_of(0, transport));
        refused(options_of(0, transport), LOCKSTEP_ERROR_BUSY, "run already");
        stop(0);
    }
}

static void who_closes_is_missed_at_once_and_may_come_back(void **state)
{
    (void)state;
    for (int kind = 0; kind < 3; kind++) {
        choose_ports();
        char multicast[32];
        snprintf(multicast, sizeof multicast, "239.255.76.75:%d", free_port());
        struct lockstep_station_options options[COUNT];
        for (int at = 0; at < COUNT; at++) {
            options[at] = options_of(at, kind == 0 ? LOCKSTEP_TCP : LOCKSTEP_UDP);
            options[at].multicast = kind == 2 ? multicast : NULL;
            options[at].partitionable = 1;
            start(options[at]);
        }
        WORK_UNTIL(sides[0].members == 2 && sides[1].members == 2);
        stop(1);
        WORK_UNTIL(sides[0].members == 1);
        start(options[1]);
        WORK_UNTIL(sides[0].members == 2 && sides[1].members == 2);
        stop(0);
        stop(1);
    }
}

static void another_key_or_cluster_is_refused_and_told_of(void **state)
{
    (void)state;
    for (int kind = 0; kind < 4; kind++) {
        choose_ports();
        for (int at = 0; at < COUNT; at++) {
            struct lockstep_station_options options = options_of(at, kind % 2 == 0 ? LOCKSTEP_TCP : LOCKSTEP_UDP);
            options.key = kind < 2 && at == 0 ? "sixteen bytes, 1" : "sixteen bytes, 2";
            options.key_size = 16;
            options.cluster_name = kind >= 2 && at == 0 ? "one" : "other";
            start(options);
        }
        WORK_UNTIL(strstr(sides[0].log, kind < 2 ? "not sealed with the key" : "cluster_name") != NULL);
        struct lockstep_station_status status;
        lockstep_station_status(sides[0].station, &status);
        assert_true((kind < 2 ? status.refused_damaged : status.refused_strangers) > 0);
        assert_true(status.datagrams_received == 0 && sides[0].members == 0);
        stop(0);
        stop(1);
    }
}

static void connections_of_others_do_not_keep_stations_out(void **state)
{
    (void)state;
    choose_ports();
    start(options_of(0, LOCKSTEP_TCP));
    struct socket_address address;
    char text[32], why[128];
    snprintf(text, sizeof text, "127.0.0.1:%d", ports[0]);
    assert_int_equal(socket_address_parse(text, &address, why, sizeof why), 0);
    int idle[150];
    for (size_t i = 0; i < sizeof idle / sizeof *idle; i++)
        assert_true((idle[i] = socket_dial(&address)) >= 0);
    int browser = socket_dial(&address);
    static const char request[] = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
    WORK_UNTIL(send(browser, request, sizeof request, MSG_NOSIGNAL) > 0);
    WORK_UNTIL(strstr(sides[0].log, "not what a station") != NULL);
    start(options_of(1, LOCKSTEP_TCP));
    WORK_UNTIL(sides[0].members == 2 && sides[1].members == 2);
    for (size_t i = 0; i < sizeof idle / sizeof *idle; i++)
        close(idle[i]);
    close(browser);
    stop(0);
    stop(1);
}

static void *multicast_many(void *number)
{
    for (uint32_t said[256] = {*(uint32_t *)number}; said[1] < EACH;)
        if (lockstep_group_multicast(sides[0].group, LOCKSTEP_FIFO, LOCKSTEP_RELIABLE, said, sizeof said) == 0)
            said[1]++;
        else
            usleep(100);
    return NULL;
}

static void with_its_thread_any_thread_may_multicast(void **state)
{
    (void)state;
    choose_ports();
    for (int at = 0; at < COUNT; at++) {
        start(options_of(at, LOCKSTEP_TCP));
        assert_int_equal(lockstep_station_start(sides[at].station), LOCKSTEP_OK);
    }
    assert_int_equal(lockstep_station_start(sides[0].station), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_station_dispatch(sides[0].station, 0), LOCKSTEP_ERROR_INVALID);
    WORK_UNTIL(sides[0].members == 2 && sides[1].members == 2);
    pthread_t threads[THREADS];
    uint32_t numbers[THREADS] = {0, 1, 2, 3};
    for (int i = 0; i < THREADS; i++)
        assert_true(thread_start_deaf(&threads[i], multicast_many, &numbers[i]));
    WORK_UNTIL(sides[0].delivered == THREADS * EACH && sides[1].delivered == THREADS * EACH);
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    stop(0);
    stop(1);
    assert_false(sides[0].disorder || sides[1].disorder);
}

static uint64_t received_by(int at)
{
    struct lockstep_station_status status;
    lockstep_station_status(sides[at].station, &status);
    return status.datagrams_received;
}

/* Takes longer than a heartbeat, and ends only when the other station has heard this one since the delivery before. */
static void deliver_slowly(void *context, const struct lockstep_message *message)
{
    (void)message;
    uint64_t *received = context;
    WORK_UNTIL(sides[1].delivered == 0 || received_by(0) > *received);
    *received = received_by(0);
    sides[1].delivered++;
    usleep(25000);
}

static void a_station_is_heard_during_a_row_of_slow_deliveries(void **state)
{
    (void)state;
    choose_ports();
    uint64_t received = 0;
    struct lockstep_group *groups[COUNT];
    for (int at = 0; at < COUNT; at++) {
        start(options_of(at, LOCKSTEP_TCP));
        struct lockstep_group_options how = {sizeof how, &received, .deliver = at == 1 ? deliver_slowly : NULL};
        assert_int_equal(lockstep_group_join(sides[at].station, "slow", &how, &groups[at]), LOCKSTEP_OK);
    }
    WORK_UNTIL(sides[0].members == 2 && sides[1].members == 2);
    for (int i = 0; i < 10; i++)
        assert_int_equal(lockstep_group_multicast(groups[0], LOCKSTEP_AGREED, LOCKSTEP_RELIABLE, "", 0), LOCKSTEP_OK);
    WORK_UNTIL(sides[1].delivered == 10);
    stop(0);
    stop(1);
}

static void addresses_that_are_mixed_up_are_told_of(void **state)
{
    (void)state;
    choose_ports();
    int third = free_port();
    for (int at = 0; at < COUNT; at++) {
        snprintf(peers, sizeof peers, "1=127.0.0.1:%d,2=127.0.0.1:%d,3=127.0.0.1:%d", at == 0 ? ports[0] : third,
                 ports[1], at == 0 ? third : ports[0]);
        start(options_of(at, LOCKSTEP_UDP));
    }
    WORK_UNTIL(strstr(sides[1].log, "gives that address to another id") != NULL);
    assert_int_equal(received_by(1), 0);
    stop(0);
    stop(1);
}

static void note_causes(void *context, enum lockstep_log_level level, const char *sentence)
{
    (void)level;
    struct side *side = context;
    side->said_waits += strstr(sentence, "not heard from 2.") != NULL;
    side->said_silent += strstr(sentence, "was silent") != NULL;
}

static void a_station_says_that_it_waits_or_was_silent(void **state)
{
    (void)state;
    choose_ports();
    struct lockstep_station_options options = options_of(0, LOCKSTEP_TCP);
    options.timeout_ms = 40;
    options.log = note_causes;
    start(options);
    WORK_UNTIL(sides[0].said_waits > 0);
    sides[0].said_silent = 0;
    usleep(150000);
    assert_true(lockstep_station_dispatch(sides[0].station, 0) >= 0);
    assert_int_equal(sides[0].said_silent, 1);
    assert_int_equal(sides[0].said_waits, 1);
    stop(0);
}

static void a_link_that_answers_is_preferred_to_one_that_leads_elsewhere(void **state)
{
    (void)state;
    choose_ports();
    start(options_of(0, LOCKSTEP_TCP));
    struct socket_address elsewhere;
    char text[32], why[128];
    snprintf(text, sizeof text, "127.0.0.1:%d", free_port());
    assert_int_equal(socket_address_parse(text, &elsewhere, why, sizeof why), 0);
    int mute = socket_listen(&elsewhere);
    assert_true(mute >= 0);
    snprintf(peers, sizeof peers, "1=%s,2=127.0.0.1:%d", text, ports[1]);
    start(options_of(1, LOCKSTEP_TCP));
    WORK_UNTIL(sides[0].members == 2 && sides[1].members == 2);
    stop(0);
    stop(1);
    close(mute);
}

/* ---- slow callbacks, keepers and fork ---- */

enum { MEANWHILE = 50, STATE_WORDS = 1 << 20 };

static struct {
    _Atomic int slow_side; /* that is in `save` or `restore`; -1: none */
    _Atomic bool restored, disturbed;
    _Atomic uint32_t views, checkpoints;
} transfer;

/* Returns when the other station has delivered safe messages, which this one must have acknowledged meanwhile. */
static void outlast_messages(struct side *side)
{
    struct side *other = &sides[side == &sides[0]];
    size_t own = side->delivered, until = other->delivered + MEANWHILE;
    int64_t since_ns = clock_monotone_ns();
    transfer.slow_side = (int)(side - sides);
    while (other->delivered < until && clock_monotone_ns() - since_ns < PATIENCE_S * NS_PER_S)
        usleep(1000);
    transfer.slow_side = -1;
    if (other->delivered < until || side->delivered != own)
        transfer.disturbed = true;
}

static void save_slowly(void *context, struct lockstep_state *state)
{
    for (uint32_t word = 0; word < STATE_WORDS; word++) {
        if (word == STATE_WORDS / 2)
            outlast_messages(context);
        lockstep_state_write(state, &word, sizeof word);
    }
}

static void restore_slowly(void *context, const void *data, size_t size)
{
    outlast_messages(context);
    bool whole = size == STATE_WORDS * sizeof(uint32_t);
    for (uint32_t word = 0; whole && word < STATE_WORDS; word++)
        whole = memcmp((const uint8_t *)data + word * sizeof word, &word, sizeof word) == 0;
    if (!whole)
        transfer.disturbed = true;
    transfer.restored = true;
}

static void count_view(void *context, const struct lockstep_view *view)
{
    (void)context, (void)view;
    transfer.views++;
}

static void the_others_go_on_while_a_station_saves_or_restores(void **state)
{
    (void)state;
    choose_ports();
    transfer.slow_side = -1;
    uint32_t sent = 0;
    struct lockstep_group *group;
    for (int at = 0; at < COUNT; at++) {
        start(options_of(at, LOCKSTEP_TCP));
        struct lockstep_group_options how = {sizeof how, &sides[at], .save = save_slowly, .restore = restore_slowly};
        assert_int_equal(lockstep_group_join(sides[at].station, "large", &how, &group), LOCKSTEP_OK);
        assert_int_equal(lockstep_station_start(sides[at].station), LOCKSTEP_OK);
    }
    for (int slow = 0; slow < COUNT; slow++) {
        int64_t since_ns = clock_monotone_ns();
        for (; transfer.slow_side != slow; usleep(1000))
            assert_true(clock_monotone_ns() - since_ns < 2 * PATIENCE_S * NS_PER_S);
        for (uint32_t said[2] = {(uint32_t)slow, 0}; said[1] < MEANWHILE; said[1]++, sent++)
            assert_int_equal(
                lockstep_group_multicast(sides[!slow].group, LOCKSTEP_AGREED, LOCKSTEP_SAFE, said, sizeof said),
                LOCKSTEP_OK);
    }
    for (int64_t since_ns = clock_monotone_ns();
         !transfer.restored || sides[0].delivered < sent || sides[1].delivered < sent; usleep(1000))
        assert_true(clock_monotone_ns() - since_ns < 2 * PATIENCE_S * NS_PER_S);
    stop(0);
    stop(1);
    assert_false(transfer.disturbed || sides[0].disorder || sides[1].disorder);
}

static void save_nothing(void *context, struct lockstep_state *state)
{
    (void)context, (void)state;
}

static void restore_nothing(void *context, const void *data, size_t size)
{
    (void)context, (void)data, (void)size;
}

/* It is slow once, at the first checkpoint after the one of lockstep_logging_open. */
static void save_logged_slowly(void *context, struct lockstep_state *state)
{
    lockstep_state_write(state, "state", 5);
    if (++transfer.checkpoints == 2)
        outlast_messages(context);
}

static void handle_nothing(void *context, const struct lockstep_delivery *delivery)
{
    (void)context, (void)delivery;
}

static void the_others_go_on_while_message_logging_saves(void **state)
{
    (void)state;
    char data[] = "station-test-XXXXXX", file[64], input[1000] = "";
    struct lockstep_logging *logging;
    choose_ports();
    transfer.slow_side = -1;
    for (int at = 0; at < COUNT; at++)
        start(options_of(at, LOCKSTEP_TCP));
    const struct lockstep_logging_options how = {
        sizeof how,     &sides[0],          "pessimistic",   mkdtemp(data),
        handle_nothing, save_logged_slowly, restore_nothing, .checkpoint_bytes = sizeof input};
    assert_int_equal(lockstep_logging_open(sides[0].station, "log", &how, &logging, NULL, 0), LOCKSTEP_OK);
    WORK_UNTIL(sides[0].members == COUNT && sides[1].members == COUNT);
    for (int i = 0; i < 10; i++)
        assert_int_equal(lockstep_logging_input(logging, input, sizeof input), LOCKSTEP_OK);
    for (int at = 0; at < COUNT; at++)
        assert_int_equal(lockstep_station_start(sides[at].station), LOCKSTEP_OK);
    for (int64_t since_ns = clock_monotone_ns(); transfer.slow_side != 0; usleep(1000))
        assert_true(clock_monotone_ns() - since_ns < PATIENCE_S * NS_PER_S);
    for (uint32_t said[2] = {0, 0}; said[1] < MEANWHILE; said[1]++)
        assert_int_equal(lockstep_group_multicast(sides[1].group, LOCKSTEP_AGREED, LOCKSTEP_SAFE, said, sizeof said),
                         LOCKSTEP_OK);
    for (int64_t since_ns = clock_monotone_ns(); sides[0].delivered < MEANWHILE; usleep(1000))
        assert_true(clock_monotone_ns() - since_ns < 2 * PATIENCE_S * NS_PER_S);
    stop(0);
    stop(1);
    snprintf(file, sizeof file, "%s/messages", data);
    assert_true(unlink(file) == 0 && rmdir(data) == 0);
    assert_false(transfer.disturbed || sides[0].disorder);
}

static void die(void *context, const struct lockstep_message *message)
{
    (void)context, (void)message;
    raise(SIGKILL);
}

/* The third station is the only member, and is killed as it delivers a safe message. */
static pid_t start_keeper(enum lockstep_transport transport)
{
    pid_t child = fork();
    if (child != 0)
        return child;
    struct lockstep_station_options options = options_of(0, transport);
    struct lockstep_group_options how = {sizeof how, .deliver = die, .save = save_nothing, .restore = restore_nothing};
    struct lockstep_station *station;
    struct lockstep_group *group;
    options.id = 3;
    alarm(PATIENCE_S);
    if (lockstep_station_open(&options, &station, NULL, 0) == LOCKSTEP_OK &&
        lockstep_group_join(station, "kept", &how, &group) == LOCKSTEP_OK &&
        lockstep_group_multicast(group, LOCKSTEP_AGREED, LOCKSTEP_SAFE, "", 0) == LOCKSTEP_OK)
        while (lockstep_station_dispatch(station, -1) >= 0)
            continue;
    _exit(1);
}

static void a_group_does_not_wait_for_a_killed_member(void **state)
{
    (void)state;
    for (enum lockstep_transport transport = LOCKSTEP_TCP; transport <= LOCKSTEP_UDP; transport++) {
        choose_ports();
        snprintf(peers + strlen(peers), sizeof peers - strlen(peers), ",3=127.0.0.1:%d", free_port());
        pid_t keeper = start_keeper(transport);
        for (int at = 0; at < COUNT; at++)
            start(options_of(at, transport));
        int status = 0;
        WORK_UNTIL(waitpid(keeper, &status, WNOHANG) == keeper);
        assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
        struct lockstep_group_options how = {sizeof how, .view = count_view, .save = save_nothing,
                                             .restore = restore_nothing};
        struct lockstep_group *group;
        transfer.views = 0;
        assert_int_equal(lockstep_group_join(sides[0].station, "kept", &how, &group), LOCKSTEP_OK);
        WORK_UNTIL(transfer.views > 0);
        stop(0);
        stop(1);
    }
}

static void a_child_is_told_that_the_thread_stayed_behind(void **state)
{
    (void)state;
    choose_ports();
    for (int at = 0; at < COUNT; at++)
        start(options_of(at, LOCKSTEP_TCP));
    assert_int_equal(lockstep_station_start(sides[0].station), LOCKSTEP_OK);
    WORK_UNTIL(sides[0].members == 2 && sides[1].members == 2);
    const uint32_t said[2] = {0};
    pid_t child = fork();
    if (child == 0) {
        int result = lockstep_group_multicast(sides[0].group, LOCKSTEP_AGREED, LOCKSTEP_SAFE, said, sizeof said);
        stop(0);
        _exit(result != LOCKSTEP_ERROR_CLOSED || strstr(sides[0].log, "does not survive fork") == NULL);
    }
    int status = -1;
    assert_true(waitpid(child, &status, 0) == child && status == 0);
    assert_int_equal(lockstep_group_multicast(sides[0].group, LOCKSTEP_AGREED, LOCKSTEP_SAFE, said, sizeof said),
                     LOCKSTEP_OK);
    WORK_UNTIL(sides[1].delivered == 1);
    stop(0);
    stop(1);
}

static void a_child_that_has_closed_the_station_does_not_lock_its_directory(void **state)
{
    (void)state;
    char data[] = "station-test-XXXXXX", file[64], byte = 0;
    int line[2];
    choose_ports();
    struct lockstep_station_options options = options_of(0, LOCKSTEP_TCP);
    options.data = mkdtemp(data);
    start(options);
    assert_int_equal(lockstep_station_start(sides[0].station), LOCKSTEP_OK);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, line), 0);
    pid_t child = fork();
    if (child == 0) {
        close(line[0]);
        stop(0);
        _exit(write(line[1], &byte, 1) != 1 || read(line[1], &byte, 1) != 0);
    }
    close(line[1]);
    assert_int_equal(read(line[0], &byte, 1), 1);
    REFUSED(BUSY, "is in use", .id = 2, .peers = peers, .data = data); /* the parent still has its lock */
    stop(0);
    start(options);
    stop(0);
    close(line[0]);
    int status = -1;
    assert_true(waitpid(child, &status, 0) == child && status == 0);
    snprintf(file, sizeof file, "%s/stations", data);
    (void)unlink(file);
    assert_int_equal(rmdir(data), 0);
}

/* ---- another cluster on the same multicast address ---- */

static char shared_address[32];

/* Its log goes to the first side. */
static struct lockstep_station_options sharing(const char *cluster_name, uint32_t id, const char *list)
{
    struct lockstep_station_options options = options_of(0, LOCKSTEP_UDP);
    options.id = id;
    options.peers = list;
    options.cluster_name = cluster_name;
    options.multicast = shared_address;
    return options;
}

static void dispatch_all(struct lockstep_station *const *stations, size_t count, int64_t since_ns)
{
    assert_true(clock_monotone_ns() - since_ns < PATIENCE_S * NS_PER_S);
    for (size_t i = 0; i < count; i++)
        assert_true(lockstep_station_dispatch(stations[i], 0) >= 0);
    usleep(1000);
}

#define DISPATCH_UNTIL(stations, count, condition)                                                                     \
    for (int64_t since_ns = clock_monotone_ns(); !(condition);)                                                        \
    dispatch_all(stations, count, since_ns)

static struct lockstep_station_status status_of(struct lockstep_station *station)
{
    struct lockstep_station_status status;
    lockstep_station_status(station, &status);
    return status;
}

static void count_renewals(void *context, enum lockstep_log_level level, const char *sentence)
{
    (void)level;
    *(int *)context += strstr(sentence, "its clock went back") != NULL;
}

static void a_station_of_another_cluster_is_not_taken_for_a_former_life(void **state)
{
    (void)state;
    struct lockstep_station *stations[4];
    int renewals = 0;
    snprintf(shared_address, sizeof shared_address, "239.255.76.75:%d", free_port());
    for (uint32_t i = 0; i < 4; i++) {
        if (i % 2 == 0)
            choose_ports();
        struct lockstep_station_options options = sharing(i < 2 ? "earlier" : "later", i % 2 + 1, peers);
        options.log = count_renewals;
        options.log_context = &renewals;
        assert_int_equal(lockstep_station_open(&options, &stations[i], NULL, 0), LOCKSTEP_OK);
    }
    DISPATCH_UNTIL(stations, 4, status_of(stations[2]).station_count == 2);
    uint64_t strangers = status_of(stations[2]).refused_strangers;
    DISPATCH_UNTIL(stations, 4, status_of(stations[2]).refused_strangers > strangers + 5);
    for (size_t i = 0; i < 4; i++)
        lockstep_station_close(stations[i]);
    assert_int_equal(renewals, 0);
}

struct keeping {
    bool kept, waits, viewed; /* kept: its state has a safe message */
};

static void keep(void *context, const struct lockstep_message *message)
{
    (void)message;
    ((struct keeping *)context)->kept = true;
}

static void save_kept(void *context, struct lockstep_state *state)
{
    lockstep_state_write(state, "", ((struct keeping *)context)->kept);
}

static void restore_kept(void *context, const void *data, size_t size)
{
    (void)data;
    ((struct keeping *)context)->kept = size > 0;
}

static void send_safely(void *context, const struct lockstep_view *view)
{
    (void)context;
    (void)lockstep_group_multicast(view->group, LOCKSTEP_AGREED, LOCKSTEP_SAFE, "", 0);
}

static void note_view(void *context, const struct lockstep_view *view)
{
    (void)view;
    ((struct keeping *)context)->viewed = true;
}

static void note_wait(void *context, const uint32_t *ids, size_t count)
{
    (void)ids, (void)count;
    ((struct keeping *)context)->waits = true;
}

static void the_goodbye_of_another_cluster_does_not_end_the_wait_for_a_paused_member(void **state)
{
    (void)state;
    struct lockstep_station *stations[3], *others[2];
    struct lockstep_group *group;
    struct keeping keeper = {0}, joiner = {0};
    snprintf(shared_address, sizeof shared_address, "239.255.76.75:%d", free_port());
    choose_ports();
    snprintf(peers + strlen(peers), sizeof peers - strlen(peers), ",3=127.0.0.1:%d", free_port());
    for (uint32_t i = 0; i < 3; i++) {
        struct lockstep_station_options options = sharing("own", i + 1, peers);
        options.timeout_ms = 100;
        assert_int_equal(lockstep_station_open(&options, &stations[i], NULL, 0), LOCKSTEP_OK);
    }
    struct lockstep_group_options how = {sizeof how,  &keeper,           keep,
                                         send_safely, .save = save_kept, .restore = restore_kept};
    assert_int_equal(lockstep_group_join(stations[2], "kept", &how, &group), LOCKSTEP_OK);
    DISPATCH_UNTIL(stations, 3, keeper.kept);
    DISPATCH_UNTIL(stations, 2, status_of(stations[0]).station_count == 2 && status_of(stations[0]).stations[1] == 2);
    how = (struct lockstep_group_options){sizeof how,        &joiner,           .view = note_view,
                                          .save = save_kept, .wait = note_wait, .restore = restore_kept};
    assert_int_equal(lockstep_group_join(stations[0], "kept", &how, &group), LOCKSTEP_OK);
    DISPATCH_UNTIL(stations, 2, joiner.waits);

    snprintf(peers, sizeof peers, "3=127.0.0.1:%d,4=127.0.0.1:%d", free_port(), free_port());
    for (uint32_t i = 0; i < 2; i++) {
        struct lockstep_station_options options = sharing("other", i + 3, peers);
        assert_int_equal(lockstep_station_open(&options, &others[i], NULL, 0), LOCKSTEP_OK);
    }
    DISPATCH_UNTIL(others, 2, status_of(others[0]).datagrams_received > 0);
    lockstep_station_close(others[0]);
    lockstep_station_close(others[1]);
    int rounds = 0;
    DISPATCH_UNTIL(stations, 2, ++rounds == 30);
    DISPATCH_UNTIL(stations, 3, joiner.viewed);
    for (size_t i = 0; i < 3; i++)
        lockstep_station_close(stations[i]);
    assert_true(joiner.kept);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bad_options_are_named),
        cmocka_unit_test(who_closes_is_missed_at_once_and_may_come_back),
        cmocka_unit_test(another_key_or_cluster_is_refused_and_told_of),
        cmocka_unit_test(connections_of_others_do_not_keep_stations_out),
        cmocka_unit_test(with_its_thread_any_thread_may_multicast),
        cmocka_unit_test(a_station_is_heard_during_a_row_of_slow_deliveries),
        cmocka_unit_test(addresses_that_are_mixed_up_are_told_of),
        cmocka_unit_test(a_station_says_that_it_waits_or_was_silent),
        cmocka_unit_test(a_link_that_answers_is_preferred_to_one_that_leads_elsewhere),
        cmocka_unit_test(the_others_go_on_while_a_station_saves_or_restores),
        cmocka_unit_test(the_others_go_on_while_message_logging_saves),
        cmocka_unit_test(a_group_does_not_wait_for_a_killed_member),
        cmocka_unit_test(a_station_of_another_cluster_is_not_taken_for_a_former_life),
        cmocka_unit_test(the_goodbye_of_another_cluster_does_not_end_the_wait_for_a_paused_member),
        cmocka_unit_test(a_child_is_told_that_the_thread_stayed_behind),
        cmocka_unit_test(a_child_that_has_closed_the_station_does_not_lock_its_directory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
