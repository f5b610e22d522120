/* Nodes that a program's own event loop drives: it waits for their descriptors and for nothing else, without time-outs,
 * so whatever a node's descriptor did not cover would stop these tests for ever. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <cmocka.h>

#include "host/real/port_testing.h"
#include "host/real/socket.h"
#include "lockstep.h"

enum { NODES = 3, ROUNDS_UNTIL_QUIET_MAX = 10000 };

struct fixture {
    char root[32];
    struct lockstep *nodes[NODES];
    int loop;
    int answers, integers;
    char last[64];
};

static void quiet(void *context, enum lockstep_log_level level, const char *sentence)
{
    (void)context;
    (void)level;
    (void)sentence;
}

static int setup(void **state)
{
    struct fixture *fixture = calloc(1, sizeof *fixture);
    strcpy(fixture->root, "library-loop-XXXXXX");
    assert_non_null(mkdtemp(fixture->root));
    fixture->loop = epoll_create1(EPOLL_CLOEXEC);
    assert_true(fixture->loop >= 0);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;
    char command[64];
    for (int i = 0; i < NODES; i++)
        lockstep_close(fixture->nodes[i]);
    close(fixture->loop);
    snprintf(command, sizeof command, "rm -rf ./%s", fixture->root);
    int result = system(command);
    free(fixture);
    return result;
}

static void open_node(struct fixture *fixture, int place, const char *peers, const char *peer_listen)
{
    struct lockstep_options options;
    char data[64], why[LOCKSTEP_WHY_SIZE] = "";
    snprintf(data, sizeof data, "%s/%d", fixture->root, place + 1);
    lockstep_options_init(&options);
    options.data = data;
    options.id = (uint32_t)place + 1;
    options.peers = peers;
    options.peer_listen = peer_listen;
    options.init = 1;
    options.log = quiet;
    if (lockstep_open(&options, &fixture->nodes[place], why, sizeof why) != LOCKSTEP_OK)
        fail_msg("%s", why);
    struct epoll_event event = {.events = EPOLLIN, .data.u32 = (uint32_t)place};
    int file = lockstep_fd(fixture->nodes[place]);
    assert_true(file >= 0);
    assert_int_equal(lockstep_fd(fixture->nodes[place]), file);
    assert_int_equal(epoll_ctl(fixture->loop, EPOLL_CTL_ADD, file, &event), 0);
}

/* What a program's loop does. False: it would have had to wait. */
static bool turn(struct fixture *fixture, int timeout_ms)
{
    struct epoll_event events[NODES];
    int count = epoll_wait(fixture->loop, events, NODES, timeout_ms);
    for (int i = 0; i < count; i++)
        assert_true(lockstep_poll(fixture->nodes[events[i].data.u32], 0) >= 0);
    return count > 0;
}

static void answered(void *context, int status, const char *reply, size_t size)
{
    struct fixture *fixture = context;
    assert_int_equal(status, LOCKSTEP_OK);
    snprintf(fixture->last, sizeof fixture->last, "%.*s", (int)size, reply);
    fixture->answers++;
    fixture->integers += reply[0] == ':';
}

static void answered_in_turn(void *context, int status, const char *reply, size_t size)
{
    static const char *const command[] = {"INCR", "n"};
    struct fixture *fixture = context;
    answered(context, status, reply, size);
    if (fixture->answers < 100)
        assert_int_equal(lockstep_execute(fixture->nodes[0], 2, command, NULL, answered_in_turn, fixture), LOCKSTEP_OK);
}

static void a_node_works_when_it_can_and_then_is_quiet(void **state)
{
    static const char *const command[] = {"INCR", "n"};
    struct fixture *fixture = *state;
    open_node(fixture, 0, NULL, NULL);
    assert_int_equal(lockstep_execute(fixture->nodes[0], 2, command, NULL, answered_in_turn, fixture), LOCKSTEP_OK);
    while (fixture->answers < 100)
        turn(fixture, -1);
    assert_string_equal(fixture->last, ":100\r\n");
    int rounds = 0;
    while (turn(fixture, 0))
        assert_true(++rounds < ROUNDS_UNTIL_QUIET_MAX);
    /* A command wakes the loop although nothing arrived from outside. */
    assert_int_equal(lockstep_execute(fixture->nodes[0], 2, command, NULL, answered, fixture), LOCKSTEP_OK);
    assert_true(turn(fixture, 0));
    while (fixture->answers < 101)
        turn(fixture, -1);
}

/* Greetings, elections and signs of life come by the descriptors too. */
static void three_nodes_agree_in_one_loop(void **state)
{
    static const char *const incr[] = {"INCR", "n"}, *const get[] = {"GET", "n"};
    struct fixture *fixture = *state;
    char peers[128], peer_listen[NODES][32];
    int ports[NODES] = {free_port(), free_port(), free_port()};
    for (int i = 0; i < NODES; i++)
        snprintf(peer_listen[i], sizeof peer_listen[i], "127.0.0.1:%d", ports[i]);
    snprintf(peers, sizeof peers, "1=%s,2=%s,3=%s", peer_listen[0], peer_listen[1], peer_listen[2]);
    for (int i = 0; i < NODES; i++)
        open_node(fixture, i, peers, peer_listen[i]);
    struct lockstep_status status = {0};
    while (status.leader == 0) {
        turn(fixture, -1);
        lockstep_status(fixture->nodes[0], &status);
    }
    for (int i = 0; i < 50; i++)
        assert_int_equal(lockstep_execute(fixture->nodes[i % NODES], 2, incr, NULL, answered, fixture), LOCKSTEP_OK);
    while (fixture->answers < 50)
        turn(fixture, -1);
    assert_int_equal(lockstep_execute(fixture->nodes[2], 2, get, NULL, answered, fixture), LOCKSTEP_OK);
    while (fixture->answers < 51)
        turn(fixture, -1);
    /* On a busy machine one may have been refused, or not known to have been executed. */
    assert_int_equal(fixture->last[0], '$');
    assert_in_range(atoi(strchr(fixture->last, '\n')), fixture->integers, 50);
}

#define LOOP_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        LOOP_TEST(a_node_works_when_it_can_and_then_is_quiet),
        LOOP_TEST(three_nodes_agree_in_one_loop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
