/* Transactions and waiting commands with large answers, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"

#include "base/compare.h"

enum { LARGE = 100000 }; /* more than SERVICE_ANSWER_KEPT_MAX */

static void hears_large(struct connection *connection)
{
    if (connection_output(connection).size < LARGE)
        hears(connection, "a large answer");
    connection_output_sent(connection, connection_output(connection).size);
}

static void a_guest_that_waits_gets_a_large_element(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *guest = connect_to(3), *pushes = connect_to(1);
    ask(guest, "BLPOP a:list 0", "");
    ask(pushes, "EVAL \"return redis.call('RPUSH', KEYS[1], string.rep('x', 100000))\" 1 a:list", ":1");
    hears_large(guest);
}

static void a_guests_transaction_that_waits_for_a_large_value_commits_everywhere(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *guest = connect_to(3), *holder = connect_to(1);
    ask(holder, "SETRANGE a:large 100000 x;TX.BEGIN;GET a:n", ":100001 +OK $-1");
    send_to(guest, "MULTI;INCR b:n;INCR a:n;GET a:large;EXEC");
    pass(300);
    ask(holder, "TX.ABORT", "+OK");
    ask(holder, "GET a:n;GET b:n", "$1 1 $1 1");
    hears_large(guest);
}

/* Together the answers are larger than all that may wait for a guest that takes nothing. */
static void a_guests_clients_get_large_answers_at_the_same_time(void **state)
{
    (void)state;
    enum { CLIENTS = 4 };
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.peer_output_bytes_max = 3 << 19;
        bench_machine(bench, id)->spec.tuning.command_bytes_max = 3 << 19;
    }
    start_and_join(true);
    make_shard();
    struct connection *writer = connect_to(1), *guests[CLIENTS];
    ask(writer, "SHARD.PAUSE;GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:", "+OK +OK");
    pass(2000);
    ask(writer, "SETRANGE a:large 1200000 x", ":1200001");
    for (int i = 0; i < CLIENTS; i++)
        send_to(guests[i] = connect_to(3), "GET a:large");
    for (int hops = 0; hops < 40; hops++)
        hop(0);
    for (int i = 0; i < CLIENTS; i++)
        hears_large(guests[i]);
}

/* ---- answers between a waiter's room, which is 65 KiB here, and its client's limit ---- */

#define LARGE_TEXT "string.rep('x', 100000)"
#define PUSH_LARGE(key) "EVAL \"return redis.call('RPUSH', KEYS[1], " LARGE_TEXT ")\" 1 " key

static struct connection *connect_with_limit(uint32_t id, const char *limit)
{
    char command[80];
    snprintf(command, sizeof command, "CONFIG SET client-output-buffer-max %s", limit);
    struct connection *admin = connect_to(id);
    ask(admin, command, "+OK");
    return connect_to(id);
}

static void a_waiter_gets_whatever_is_within_its_limit(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"BLPOP a:list 0", PUSH_LARGE("a:list")},
        {"BRPOP a:other a:list 10", PUSH_LARGE("a:list")},
        {"BLMPOP 10 1 a:list LEFT", PUSH_LARGE("a:list")},
        {"BLMOVE a:list a:moved LEFT LEFT 10", PUSH_LARGE("a:list")},
        {"BLPOP list a:list 10", PUSH_LARGE("a:list")},
        {"BZPOPMIN a:zset 0", "EVAL \"return redis.call('ZADD', KEYS[1], 1, " LARGE_TEXT ")\" 1 a:zset"},
        {"XREAD BLOCK 0 STREAMS a:s $", "EVAL \"return #redis.call('XADD', KEYS[1], '*', 'f', " LARGE_TEXT ")\" 1 a:s"},
    };
    make_two_groups();
    struct connection *writer = connect_to(1);
    for (uint32_t id = 1; id <= 2; id++) { /* a member of the group, and a guest */
        struct connection *waiter = connect_with_limit(id, "200000");
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            ask(waiter, cases[i][0], "");
            ask(writer, cases[i][1], ":*");
            hears_large(waiter);
            ask(writer, "EXISTS a:list a:zset", ":0");
        }
    }
    ask(writer, "LLEN a:moved", ":2");
}

static void an_element_over_the_limit_stays(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *waiter = connect_with_limit(2, "90000"), *writer = connect_to(1);
    ask(waiter, "BLPOP a:list 0", "");
    ask(writer, PUSH_LARGE("a:list"), ":1");
    hears(waiter, "-ERR nothing was executed: * more than client-output-buffer-max 90000 bytes*");
    ask(writer, "LLEN a:list", ":1");
    ask(waiter, "XREAD BLOCK 0 STREAMS a:s $", "");
    ask(writer, "EVAL \"return #redis.call('XADD', KEYS[1], '*', 'f', " LARGE_TEXT ")\" 1 a:s", ":*");
    hears(waiter, "-ERR * more than client-output-buffer-max 90000 bytes*");
}

static void the_waiter_that_comes_second_keeps_the_rest_of_its_timeout(void **state)
{
    (void)state;
    static const char *const commands[] = {"BLPOP a:list 3", "BLMPOP 3 1 a:list LEFT"};
    make_two_groups();
    struct connection *first = connect_with_limit(2, "200000"), *second = connect_to(2), *writer = connect_to(1);
    for (size_t i = 0; i < 2; i++) {
        ask(first, "BLPOP a:list 0", "");
        ask(second, commands[i], "");
        pass(2000);
        ask(writer, PUSH_LARGE("a:list"), ":1");
        hears_large(first);
        pass(600);
        hears(second, "");
        pass(400);
        hears(second, "?-1");
    }
}

static struct {
    uint8_t bytes[5 * LARGE];
    size_t size, size_max;
} socket_bytes;

static size_t send_now(void *, struct span bytes)
{
    size_t size = smaller(bytes.size, socket_bytes.size_max - socket_bytes.size);
    memcpy(socket_bytes.bytes + socket_bytes.size, bytes.data, size);
    socket_bytes.size += size;
    return size;
}

/* The socket takes nothing, a part of what waits, a part of the first long answer, both, or all. */
static void answers_that_are_sent_at_once_stay_whole_and_in_order(void **)
{
    static const size_t rooms[] = {0, 3, 7, 12, LARGE, LARGE + 18, 2 * LARGE + 40, 4 * LARGE};
    static uint8_t expected[sizeof socket_bytes.bytes];
    make_two_groups();
    struct connection *client = connect_to(1);
    fronts[1]->options.host.send_now = send_now;
    for (size_t i = 0; i < sizeof rooms / sizeof rooms[0]; i++) {
        socket_bytes.size = socket_bytes.size_max = 0;
        ask(client, "SETRANGE k 99999 x", ":100000");
        socket_bytes.size_max = rooms[i];
        send_to(client, "PING;GET k;STRLEN k;GETDEL k;GET k");
        pass(200);
        assert_int_equal(socket_bytes.size, smaller(rooms[i], 2 * LARGE + 38));
        socket_bytes.size_max = sizeof socket_bytes.bytes;
        connection_output_sent(client, send_now(NULL, connection_output(client)));
        assert_int_equal(socket_bytes.size, 2 * LARGE + 43);
        if (i == 0)
            memcpy(expected, socket_bytes.bytes, socket_bytes.size);
        assert_memory_equal(socket_bytes.bytes, expected, socket_bytes.size);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_guest_that_waits_gets_a_large_element, tear_down),
        cmocka_unit_test_teardown(a_guests_transaction_that_waits_for_a_large_value_commits_everywhere, tear_down),
        cmocka_unit_test_teardown(a_guests_clients_get_large_answers_at_the_same_time, tear_down),
        cmocka_unit_test_teardown(a_waiter_gets_whatever_is_within_its_limit, tear_down),
        cmocka_unit_test_teardown(an_element_over_the_limit_stays, tear_down),
        cmocka_unit_test_teardown(the_waiter_that_comes_second_keeps_the_rest_of_its_timeout, tear_down),
        cmocka_unit_test_teardown(answers_that_are_sent_at_once_stay_whole_and_in_order, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
