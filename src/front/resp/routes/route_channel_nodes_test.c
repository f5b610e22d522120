/* Routes from a channel, on three whole nodes. */
#include "front/resp/routes/routes_nodes_test.h"
#include "node/node_topics.h"
#include "service/kv/route/kv_spool.h"

static bool is_spooled(uint32_t id)
{
    return kv_spool_after(node_topics(node_at(id)), span_string("r"), 0, &(struct spooled){0});
}

static void a_message_right_behind_route_set_arrives_once(void **state)
{
    (void)state;
    struct connection *client = found();
    ask(client, "ROUTE.SET r FROM CHANNEL c TO STREAM s;PUBLISH c one;PUBLISH other two", "+OK :* :0");
    pass(1000);
    ask(client, "PUBLISH c three", ":1");
    pass(1000);
    ask(client, "XLEN s;XRANGE s - +", ":2 * one * three");
    assert_false(is_spooled(1));
}

static void a_message_arrives_once_whenever_the_leader_dies(void **state)
{
    for (int hops = 0; hops < 12; hops++) {
        found_with_seeds();
        pass(2000);
        uint32_t leader = node_group_leader(node_at(1), 0), other = leader % NODES + 1;
        struct connection *client = connect_to(other);
        ask(client, "ROUTE.SET r FROM CHANNEL c TO STREAM s", "+OK");
        pass(500);
        send_to(client, "PUBLISH c one");
        for (int hop = 0; hop < hops; hop++)
            for (uint32_t to = 1; to <= NODES; to++) {
                for (uint32_t from = 1; from <= NODES; from++)
                    (void)(from != to && bench_carry(bench, from, to));
                turn_at(to);
            }
        stop(leader);
        pass(1500);
        hears(client, ":*");
        ask(client, "PUBLISH c two", ":*");
        pass(12000); /* for the leases that the leader had */
        ask(client, "XLEN s", ":2");
        assert_false(is_spooled(other));
        start(leader, false);
        bench_connect(bench, leader, other);
        bench_connect(bench, leader, other % NODES + 1);
        pass(2000);
        tear_down(state);
    }
}

static void messages_wait_for_an_inbox_that_refuses_them(void **state)
{
    (void)state;
    struct connection *client = found();
    ask(client, "SET route:r text;ROUTE.SET r FROM CHANNEL c TO STREAM s;PUBLISH c one", "+OK +OK :*");
    pass(1000);
    for (uint32_t id = 1; id <= NODES; id++)
        stop(id);
    start_nodes(false);
    pass(3000);
    client = connect_to(1);
    ask(client, "PUBLISH c two;DEL route:r", ":* :1");
    pass(3000);
    ask(client, "XLEN s;XRANGE s - +", ":2 * one * two");
}

static void only_a_transaction_that_commits_feeds_a_route(void **state)
{
    (void)state;
    struct connection *client = found();
    ask(client, "ROUTE.SET r FROM CHANNEL c TO STREAM s", "+OK");
    ask(client, "TX.BEGIN;PUBLISH c aborted;TX.ABORT", "* +OK");
    ask(client, "MULTI;PUBLISH c undone;QUEUE.ACK q 1-1-1;EXEC", "+OK +QUEUED +QUEUED -*");
    ask(client, "TX.BEGIN;PUBLISH c committed;TX.COMMIT", "* +OK");
    pass(1000);
    ask(client, "XLEN s;XRANGE s - +", ":1 * committed");
}

static void the_serial_of_another_source_turns_no_message_away(void **state)
{
    (void)state;
    struct connection *client = found();
    ask(client, "QUEUE.PUT route:r old SERIAL 9000000000000000;ROUTE.SET r FROM CHANNEL c TO STREAM s", ":1 +OK");
    ask(client, "PUBLISH c new", ":*");
    pass(1000);
    ask(client, "XLEN s", ":2");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_message_right_behind_route_set_arrives_once, tear_down),
        cmocka_unit_test(a_message_arrives_once_whenever_the_leader_dies),
        cmocka_unit_test_teardown(messages_wait_for_an_inbox_that_refuses_them, tear_down),
        cmocka_unit_test_teardown(only_a_transaction_that_commits_feeds_a_route, tear_down),
        cmocka_unit_test_teardown(the_serial_of_another_source_turns_no_message_away, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
