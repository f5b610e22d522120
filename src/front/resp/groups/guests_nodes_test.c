/* Clients at a node without a vote in their group: a node that forwards to it, or a follower of `default`. */
#include "front/resp/listen/listen_nodes_test.h"
#include "node/kernel/node_peer.h"

/* Node 3 has no copy of the group a. */
static void make_group_of_two(void)
{
    (void)make_group("1,2");
}

/* ---- WAIT ---- */

/* A remote member that is not used for ten seconds is dropped. */
static void wait_counts_the_copies_of_a_write_after_a_pause(void **state)
{
    (void)state;
    make_group_of_two();
    struct connection *guest = connect_to(3);
    ask(guest, "SET a:k v", "+OK");
    pass(15000);
    ask(guest, "WAIT 1 0", ":1");
}

/* No group with k = 1 leaves out one of three nodes, so the roster at node 3 is given that k. */
static void wait_in_a_transaction_answers_as_at_a_member(void **state)
{
    (void)state;
    uint32_t group = make_group("1,2");
    struct connection *guest = connect_to(3);
    ask(guest, "SET a:k v", "+OK");
    ((struct directory_group *)directory_find_number(node_directory(node_at(3)), group))->k = 1;
    ask(guest, "MULTI;WAIT 1 0;EXEC", "+OK +QUEUED ?1 :1");
}

/* ---- waiting clients ---- */

static void crash_all(void)
{
    for (uint32_t id = 1; id <= NODES; id++)
        stop(id);
    pass(3000);
    start_and_join(false);
    pass(3000);
}

static void expect_no_message_for_former_client_of_third(void)
{
    struct connection *client = connect_to(3);
    ask(client, "QUEUE.GET a:jobs", "");
    ask(writer, "QUEUE.PUT a:jobs only DELAY 2000 ATTEMPTS 1", ":1");
    crash_all();
    struct connection *worker = connect_to(1);
    ask(worker, "QUEUE.POLL a:jobs", "* $4 only :1 :1 *");
}

static void a_message_goes_to_no_former_client_of_a_guest(void **state)
{
    (void)state;
    make_group_of_two();
    expect_no_message_for_former_client_of_third();
}

static void a_message_goes_to_no_former_client_of_a_follower(void **state)
{
    (void)state;
    make_third_follow();
    expect_no_message_for_former_client_of_third();
}

static void a_desk_is_asked_at_a_node_without_a_copy(void **state)
{
    (void)state;
    make_group_of_two();
    fronts[1]->options.lab = fronts[3]->options.lab = true;
    ask(writer, "GROUP.CREATE desk PROTOCOL raft SERVICE desk K 0 MEMBERS 1", "+OK");
    pass(2000);
    struct connection *guest = connect_to(3);
    ask(guest, "HELLO 3;GROUP.ASK desk LISTEN", "* :0");
    ask(writer, "GROUP.ASK desk RING", ":*");
    hears(guest, ">*ring*");
}

/* ---- open transactions ---- */

static void a_guest_allows_for_distance_before_it_sees_a_deadlock(void **state)
{
    (void)state;
    make_group_of_two();
    struct connection *guest = connect_to(3);
    ask(writer, "TX.BEGIN;SET a:x 1", "+OK +OK");
    ask(guest, "TX.BEGIN;SET a:y 2", "+OK +OK");
    node_at(3)->farthest_ns = 200 * NS_PER_MS;
    ask(guest, "SET a:x 2", "");
    pass(700);
    ask(writer, "TX.COMMIT", "+OK");
    ask(guest, "TX.COMMIT", "+OK +OK");
}

/* The two followers have no connection, so the one that pushes does not suspect the other. */
static void an_element_goes_to_no_client_of_a_followers_former_start(void **state)
{
    (void)state;
    ask(writer, "MEMBER.PLAN default 1 K 0 STAY", "*");
    pass(2000);
    struct connection *waiter = connect_to(3), *pushes = connect_to(2);
    ask(waiter, "BLPOP list 0", "");
    pass(1000);
    stop(3);
    start(3, false);
    bench_connect(bench, 1, 3);
    pass(30000);
    assert_true(peer_is_dormant(node_peer_of(node_at(2), 3)));
    ask(pushes, "RPUSH list only;LLEN list", ":1 :1");
}

/* Node 2 leads `default`, and node 3 gets its copy from node 1. */
static void follow_other_than_leader(void)
{
    make_third_follow();
    for (int restarts = 0; node_group_leader(node_at(2), 0) != 2; restarts++) {
        assert_true(restarts < 10);
        stop(1);
        pass(1000);
        start(1, false);
        bench_connect(bench, 1, 2);
        join_third();
    }
    writer = connect_to(1);
    node_peer_lost(node_at(3), 2);
    node_peer_lost(node_at(2), 3);
    bench_connect(bench, 1, 3);
    pass(8000);
    bench_connect(bench, 2, 3);
}

/* The bench does not tell one end of a connection that the other has closed it. */
static void idle_without_connection_to_leader(void)
{
    for (int ms = 0; node_peer_of(node_at(2), 3)->connected && node_peer_of(node_at(3), 2)->connected; ms += 10) {
        assert_true(ms < 20000);
        pass(10);
    }
    node_peer_lost(node_at(2), 3);
    node_peer_lost(node_at(3), 2);
    pass(10000);
    assert_true(peer_is_dormant(node_peer_of(node_at(2), 3)));
}

static void a_followers_open_transaction_outlasts_its_idle_connection_to_the_leader(void **state)
{
    (void)state;
    follow_other_than_leader();
    struct connection *client = connect_to(3);
    ask(client, "TX.BEGIN LEASE 3600000;SET k 1", "+OK +OK");
    idle_without_connection_to_leader();
    bench_connect(bench, 2, 3);
    ask(client, "TX.COMMIT", "+OK");
}

static void a_followers_open_transaction_ends_when_it_dies_unconnected(void **state)
{
    (void)state;
    follow_other_than_leader();
    struct connection *client = connect_to(3);
    ask(client, "TX.BEGIN LEASE 3600000;SET k 1", "+OK +OK");
    idle_without_connection_to_leader();
    stop(3);
    pass(15000);
    ask(writer, "INCR k", ":1");
    start(3, false);
    join_third();
}

static void a_followers_open_transaction_ends_when_it_restarts_unconnected(void **state)
{
    (void)state;
    follow_other_than_leader();
    struct connection *client = connect_to(3);
    ask(client, "TX.BEGIN LEASE 3600000;SET k 1", "+OK +OK");
    idle_without_connection_to_leader();
    stop(3);
    start(3, false);
    bench_connect(bench, 1, 3);
    pass(15000);
    assert_true(peer_is_dormant(node_peer_of(node_at(2), 3)));
    ask(writer, "INCR k", ":1");
}

/* ---- limits and the log ---- */

static void a_reply_too_large_for_a_guest_names_its_limit(void **state)
{
    (void)state;
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->spec.tuning.command_bytes_max = 128 << 10;
    crash_all();
    writer = connect_to(1);
    make_group_of_two();
    struct connection *guest = connect_to(3);
    send_to(guest, "EVAL \"return string.rep('x', 140000)\" 1 a:k");
    pass(1000);
    hears(guest, "-ERR nothing was executed: * does not vote in the group (see max-value-size), 131072 bytes*");
}

static char logged[200];

static void note_line(void *context, struct span line)
{
    (void)context;
    snprintf(logged, sizeof logged, "%.*s", (int)line.size, (const char *)line.data);
}

static void a_followers_scripted_flush_is_not_logged_as_a_gateways(void **state)
{
    (void)state;
    bench_machine(bench, 1)->options.service_log.write = note_line;
    make_third_follow();
    struct connection *client = connect_to(3);
    ask(client, "EVAL \"return redis.call('FLUSHDB')\" 0", "+OK");
    assert_string_equal(logged, "");
    ask(writer, "TX.BEGIN;SET k 1", "+OK +OK");
    ask(client, "EVAL \"return redis.call('FLUSHDB')\" 1 k", "");
    ask(writer, "TX.COMMIT", "+OK");
    pass(500);
    hears(client, "+OK");
    assert_string_equal(logged, "");
    ask(writer, "EVAL \"redis.log(redis.LOG_WARNING, 'heard')\" 0", "*");
    assert_non_null(strstr(logged, "heard"));
}

/* Such keys are in no shard, so there is nothing to keep together. */
static void a_guests_script_in_a_group_with_a_prefix_is_not_counted(void **state)
{
    (void)state;
    make_group_of_two();
    struct connection *guest = connect_to(3);
    ask(guest, "EVAL \"return redis.call('MSET', KEYS[1], 1, KEYS[2], 2)\" 2 a:cart:x a:cart:y", "+OK");
    send_to(writer, "LOCKSTEP STATUS");
    pass(100);
    assert_false(front_glob(span_string("*a:cart*"), connection_output(writer)));
    hears(writer, "*\"shards\"*");
}

/* Once the balancer has a setting, even a pause, each node reports to the leader and so stays connected with it. */
#define QUIET_TEST(name) cmocka_unit_test_setup_teardown(name, set_up_without_balancer, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(wait_counts_the_copies_of_a_write_after_a_pause),
        TEST(wait_in_a_transaction_answers_as_at_a_member),
        TEST(a_message_goes_to_no_former_client_of_a_guest),
        TEST(a_message_goes_to_no_former_client_of_a_follower),
        TEST(a_desk_is_asked_at_a_node_without_a_copy),
        TEST(a_guest_allows_for_distance_before_it_sees_a_deadlock),
        QUIET_TEST(an_element_goes_to_no_client_of_a_followers_former_start),
        QUIET_TEST(a_followers_open_transaction_outlasts_its_idle_connection_to_the_leader),
        QUIET_TEST(a_followers_open_transaction_ends_when_it_dies_unconnected),
        QUIET_TEST(a_followers_open_transaction_ends_when_it_restarts_unconnected),
        TEST(a_reply_too_large_for_a_guest_names_its_limit),
        TEST(a_followers_scripted_flush_is_not_logged_as_a_gateways),
        TEST(a_guests_script_in_a_group_with_a_prefix_is_not_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
