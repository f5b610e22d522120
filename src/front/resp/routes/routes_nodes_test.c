/* Routes and their sessions at the MQTT broker, on three whole nodes. */
#include "front/resp/routes/routes_nodes_test.h"

/* A node executes a long log in several turns. Here its front has a turn after each of them, as on a real host. */
static void restart(void)
{
    for (uint32_t id = 1; id <= NODES; id++)
        stop(id);
    start_nodes(false);
    for (int hops = 0; hops < 400; hops++) {
        bench->now_ns += 5 * NS_PER_MS;
        for (uint32_t to = 1; to <= NODES; to++) {
            for (uint32_t from = 1; from <= NODES; from++)
                if (from != to)
                    (void)bench_carry(bench, from, to);
            for (int turns = 0; turns < 10; turns++) {
                (void)front_turn(fronts[to], bench->now_ns, bench->now_ns);
                machine_turn(bench_machine(bench, to));
            }
            machine_settle(bench_machine(bench, to));
        }
    }
    pass(3000);
}

/* More entries than one turn executes. */
static void fill_log(struct connection *client)
{
    for (int entries = 0; entries < 200; entries++) {
        send_to(client, "INCR n");
        pass(0);
    }
    pass(100);
    hears(client, ":*");
}

/* The inbox is no queue at first, so the message waits in the route's session. */
static void a_restart_does_not_repeat_the_deletion_of_an_earlier_route(void **state)
{
    (void)state;
    struct connection *client = found();
    ask_new_broker(client, "SET route:in text;ROUTE.SET in FROM MQTT t TO STREAM s", "+OK +OK");
    fill_log(client);
    ask(client, "ROUTE.DEL in", ":1");
    fill_log(client);
    ask(client, "ROUTE.SET in FROM MQTT t TO STREAM s;ROUTE.SET out FROM QUEUE q TO MQTT t", "+OK +OK");
    ask(client, "QUEUE.PUT q one", ":1");
    pass(1000);
    assert_int_equal(broker_now().queued, 1);
    restart();
    client = connect_to(1);
    ask(client, "DEL route:in", ":1");
    pass(3000);
    ask(client, "XLEN s", ":1");
}

static void a_restart_does_not_run_a_deleted_route(void **state)
{
    (void)state;
    struct connection *client = found();
    ask(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    pass(2000);
    ask(client, "ROUTE.SET r FROM QUEUE a:q TO STREAM a:s", "+OK");
    fill_log(client);
    ask(client, "ROUTE.DEL r", ":1");
    ask(client, "QUEUE.PUT a:q one", ":1");
    restart();
    client = connect_to(1);
    ask(client, "QUEUE.INFO a:q;XLEN a:s", "* ready :1 * leased :0 * :0");
}

static void deleting_a_route_ends_its_session_although_its_inbox_refuses_messages(void **state)
{
    (void)state;
    struct connection *client = found();
    ask_new_broker(client, "SET route:in text;ROUTE.SET in FROM MQTT t TO STREAM s", "+OK +OK");
    ask(client, "ROUTE.SET out FROM QUEUE q TO MQTT t;QUEUE.PUT q one", "+OK :1");
    pass(1500);
    assert_int_equal(broker_now().queued, 1);
    ask(client, "ROUTE.DEL in;ROUTE.DEL out", ":1 :1");
    pass(500);
    assert_int_equal(broker_now().sessions, 0);
}

/* Both messages go to the inbox in one transaction, and meet a serial from elsewhere. */
static void a_message_is_not_repeated_after_the_one_before_it_was_turned_away(void **state)
{
    (void)state;
    char put[80];
    struct connection *client = found();
    ask_new_broker(client, "ROUTE.SET in FROM MQTT t TO STREAM s;ROUTE.SET out FROM QUEUE q TO MQTT t", "+OK +OK");
    struct route_runner *in = routes_of(leader_front())->runners;
    while (in->route.source.kind != ROUTE_MQTT)
        in = in->next;
    in->listens_again_ns = bench->now_ns + NS_PER_S;
    ask(client, "QUEUE.PUT q one;QUEUE.PUT q two", ":1 :2");
    pass(300);
    assert_int_equal(broker_now().queued, 2);
    unsigned long long first = load_u64(in->subscriber.arrived.data + ARGUMENT_HEADER_SIZE);
    snprintf(put, sizeof put, "QUEUE.PUT route:in foreign DEAD SERIAL %llu", first);
    ask(client, put, ":1");
    loses_acknowledgements = true;
    pass(1000);
    loses_acknowledgements = false;
    ask(client, "XLEN s", ":2");
    assert_int_equal(broker_now().queued, 2);
    restart();
    assert_int_equal(broker_now().queued, 0);
    client = connect_to(1);
    ask(client, "XLEN s", ":2");
}

/* The inbox is no queue at first, so the broker has sent the messages before when they meet the serial. */
static void a_serial_from_elsewhere_turns_away_no_message_that_is_sent_again(void **state)
{
    (void)state;
    struct connection *client = found();
    ask_new_broker(client, "SET route:in text;ROUTE.SET in FROM MQTT t TO STREAM s", "+OK +OK");
    ask(client, "ROUTE.SET out FROM QUEUE q TO MQTT t;QUEUE.PUT q one;QUEUE.PUT q two", "+OK :1 :2");
    pass(1500);
    assert_int_equal(broker_now().queued, 2);
    ask(client, "QUEUE.PUT aside foreign DEAD SERIAL 9000000000000000000;RENAME aside route:in", ":1 +OK");
    pass(3000);
    assert_int_equal(broker_now().queued, 0);
    ask(client, "XRANGE s - +", "* one * two");
    ask(client, "XLEN s", ":2");
}

/* The other route has had only the second message. */
static void the_inbox_of_another_source_does_not_vouch_for_a_message(void **state)
{
    (void)state;
    struct connection *client = found();
    ask_new_broker(client, "SET route:in text;ROUTE.SET in FROM MQTT + TO STREAM s", "+OK +OK");
    ask(client, "ROUTE.SET other FROM MQTT u TO STREAM others", "+OK");
    pass(2000);
    ask(client, "ROUTE.SET t FROM QUEUE t TO MQTT t;QUEUE.PUT t one", "+OK :1");
    pass(500);
    ask(client, "ROUTE.SET u FROM QUEUE u TO MQTT u;QUEUE.PUT u two", "+OK :1");
    pass(1500);
    ask(client, "XLEN others;RENAME route:other route:in", ":1 +OK");
    pass(3000);
    assert_int_equal(broker_now().queued, 0);
    ask(client, "XLEN s", ":2");
}

static void only_a_route_that_remains_creates_the_dropped_broker_again(void **state)
{
    (void)state;
    struct connection *client = found();
    ask(client, "ROUTE.SET out FROM QUEUE q TO MQTT t", "+OK");
    pass(2000);
    ask(client, "ROUTE.DEL out;GROUP.DROP mqtt", ":1 +OK");
    pass(7000);
    ask(client, "GROUP.INFO mqtt", "-ERR there is no group*");
    assert_int_equal(routes_next_ns(leader_front()), INT64_MAX);
    ask_new_broker(client, "ROUTE.SET in FROM MQTT t TO STREAM s;ROUTE.SET out FROM QUEUE q TO MQTT t", "+OK +OK");
    ask(client, "GROUP.DROP mqtt FORCE", "+OK");
    pass(4000);
    ask(client, "QUEUE.PUT q one", ":1");
    pass(1000);
    ask(client, "XLEN s", ":1");
}

/* Each is the first message of its broker, and the inbox still has the serial of the earlier one. */
static void a_message_of_a_new_broker_is_not_taken_for_one_of_the_dropped_broker(void **state)
{
    (void)state;
    struct connection *client = found();
    ask_new_broker(client, "ROUTE.SET in FROM MQTT t TO STREAM s;ROUTE.SET out FROM QUEUE q TO MQTT t", "+OK +OK");
    ask(client, "QUEUE.PUT q one", ":1");
    pass(1000);
    ask(client, "XLEN s;GROUP.DROP mqtt FORCE", ":1 +OK");
    pass(4000);
    ask(client, "QUEUE.PUT q two", ":2");
    pass(1000);
    ask(client, "XRANGE s - +;XLEN s", "* one * two :2");
}

static void a_careless_drop_of_the_broker_loses_no_message(void **state)
{
    (void)state;
    struct connection *client = found();
    ask_new_broker(client, "SET route:in text;ROUTE.SET in FROM MQTT t TO STREAM s", "+OK +OK");
    ask(client, "ROUTE.SET out FROM QUEUE q TO MQTT t;QUEUE.PUT q one", "+OK :1");
    pass(1000);
    assert_int_equal(broker_now().queued, 1);
    ask(client, "ROUTE.DEL out;GROUP.DROP mqtt;DEL route:in", ":1 * :1");
    pass(4000);
    ask(client, "XLEN s", ":1");
}

static void only_routes_with_mqtt_at_an_end_keep_the_broker(void **state)
{
    (void)state;
    struct connection *client = found();
    ask(client, "ROUTE.SET mqtt FROM QUEUE mqtt TO STREAM to;ROUTE.SET out FROM QUEUE q TO MQTT t", "+OK +OK");
    pass(2000);
    struct connection *other = connect_to(2);
    ask(other, "GROUP.DROP mqtt", "-ERR routes from or to MQTT*FORCE");
    ask(client, "ROUTE.DEL out", ":1");
    ask(client, "ROUTE.SET in FROM MQTT t TO STREAM s;GROUP.DROP mqtt", "+OK -ERR routes from or to MQTT*");
    ask(client, "ROUTE.DEL in;GROUP.DROP mqtt", ":1 +OK");
}

static void routes_do_not_keep_another_group_of_the_brokers_name(void **state)
{
    (void)state;
    struct connection *client = found();
    ask(client, "GROUP.CREATE mqtt PROTOCOL raft PREFIX m:;ROUTE.SET in FROM MQTT t TO STREAM s",
        "+OK -INDETERMINATE the route is stored*");
    pass(2000);
    ask(client, "GROUP.DROP mqtt", "+OK");
}

static bool is_of_broker(struct bench *network, const struct header *header)
{
    (void)network;
    return header->group == 1;
}

/* Node 3 has no copy of the broker. */
static void route_set_returns_when_the_route_has_subscribed(void **state)
{
    (void)state;
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->options.seed = id;
    struct connection *admin = found_as_prepared();
    ask(admin, "GROUP.CREATE mqtt PROTOCOL raft SERVICE broker K 0 MEMBERS 1,2", "+OK");
    pass(2000);
    for (uint32_t id = 1; id <= NODES; id++) {
        char command[64];
        snprintf(command, sizeof command, "ROUTE.SET in%u FROM MQTT t/%u TO STREAM s", id, id);
        struct connection *client = connect_to(id);
        bench->lose = is_of_broker;
        ask(client, command, "");
        bench->lose = NULL;
        for (int waits = 0; connection_output(client).size == 0; waits++) {
            assert_true(waits < 300);
            pass(10);
        }
        hears(client, "+OK");
        assert_int_equal(broker_now().subscriptions, id);
    }
}

static void route_del_returns_when_the_subscription_has_ended(void **state)
{
    (void)state;
    struct connection *client = found();
    ask_new_broker(client, "ROUTE.SET in FROM MQTT t TO STREAM s", "+OK");
    bench->lose = is_of_broker;
    ask(client, "ROUTE.DEL in", "");
    bench->lose = NULL;
    for (int waits = 0; connection_output(client).size == 0; waits++) {
        assert_true(waits < 300);
        pass(10);
    }
    hears(client, ":1");
    assert_int_equal(broker_now().subscriptions, 0);
    ask(client, "ROUTE.DEL in", ":0");
}

static void a_route_is_set_although_the_broker_is_down(void **state)
{
    (void)state;
    struct connection *client = found();
    bench->lose = is_of_broker;
    send_to(client, "ROUTE.SET in FROM MQTT t TO STREAM s;ROUTE.SET in FROM MQTT # TO MQTT t");
    pass(3 * node_request_timeout_ns(node_at(1)) / NS_PER_MS);
    hears(client, "-INDETERMINATE the route is stored* -ERR this route would close a cycle*");
    bench->lose = NULL;
    pass(5000);
    assert_int_equal(broker_now().subscriptions, 1);
    ask(client, "ROUTE.SET in FROM MQTT t TO STREAM s", "+OK");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_restart_does_not_repeat_the_deletion_of_an_earlier_route, tear_down),
        cmocka_unit_test_teardown(a_restart_does_not_run_a_deleted_route, tear_down),
        cmocka_unit_test_teardown(deleting_a_route_ends_its_session_although_its_inbox_refuses_messages, tear_down),
        cmocka_unit_test_teardown(a_message_is_not_repeated_after_the_one_before_it_was_turned_away, tear_down),
        cmocka_unit_test_teardown(a_serial_from_elsewhere_turns_away_no_message_that_is_sent_again, tear_down),
        cmocka_unit_test_teardown(the_inbox_of_another_source_does_not_vouch_for_a_message, tear_down),
        cmocka_unit_test_teardown(only_a_route_that_remains_creates_the_dropped_broker_again, tear_down),
        cmocka_unit_test_teardown(a_message_of_a_new_broker_is_not_taken_for_one_of_the_dropped_broker, tear_down),
        cmocka_unit_test_teardown(a_careless_drop_of_the_broker_loses_no_message, tear_down),
        cmocka_unit_test_teardown(only_routes_with_mqtt_at_an_end_keep_the_broker, tear_down),
        cmocka_unit_test_teardown(routes_do_not_keep_another_group_of_the_brokers_name, tear_down),
        cmocka_unit_test_teardown(route_set_returns_when_the_route_has_subscribed, tear_down),
        cmocka_unit_test_teardown(route_del_returns_when_the_subscription_has_ended, tear_down),
        cmocka_unit_test_teardown(a_route_is_set_although_the_broker_is_down, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
