/* Keyspace notifications in each client mode, at three whole nodes. */
#include "front/resp/core/topology/slot_map.h"
#include "front/resp/listen/listen_nodes_test.h"
#include "node/node_ports.h"

enum { KEYS = 20, EVENTS = 2 * KEYS };

static struct connection *subscribers[NODES + 1];

static int set_up_with_ports(void **state)
{
    (void)state;
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++) {
        struct machine *machine = bench_machine(bench, id);
        machine->options.seed = id;
        snprintf(machine->address, sizeof machine->address, "10.0.0.%u:6379", id);
        start(id, true);
        node_set_cluster_ports(node_at(id), (struct node_cluster_ports){.cluster_mode = true});
    }
    bench_connect(bench, 1, 2);
    join_third();
    writer = connect_to(1);
    ask(writer, "SHARD.PAUSE", "+OK");
    return 0;
}

static void subscribe_everywhere(enum client_mode mode)
{
    ask(writer, "CONFIG SET notify-keyspace-events KEA", "+OK");
    for (uint32_t id = 1; id <= NODES; id++) {
        fronts[id]->options.client_mode = mode;
        subscribers[id] = connect_to(id);
        ask(subscribers[id], "SUBSCRIBE __keyevent@0__:set news;PSUBSCRIBE __keyspace@*", "* :3");
    }
}

static void write_keys(void)
{
    struct connection *client = connect_to(1);
    char command[32];
    for (int key = 0; key < KEYS; key++) {
        snprintf(command, sizeof command, "SET key%d v", key);
        send_to(client, command);
    }
    pass(500);
}

static uint32_t take_messages(uint32_t id)
{
    struct span output = connection_output(subscribers[id]), rest = output;
    uint32_t count = 0;
    while (resp_next(&rest).size > 0)
        count++;
    connection_output_sent(subscribers[id], output.size);
    return count;
}

static void expect_each_event_once_over_the_masters(void)
{
    struct slot_map map;
    uint32_t counts[NODES + 1] = {0}, masters = 0, events = 0;
    write_keys();
    slot_map_of(subscribers[1], &map);
    for (uint32_t id = 1; id <= NODES; id++)
        counts[id] = take_messages(id);
    for (const struct map_node *node = map.nodes; node < map.nodes + map.node_count; node++) {
        assert_int_equal(counts[node->id], counts[node->master]);
        masters += map_node_is_master(node);
        events += map_node_is_master(node) ? counts[node->id] : 0;
    }
    assert_int_equal(masters, 2);
    assert_int_equal(events, EVENTS);
}

static void expect_all_events_everywhere(void)
{
    write_keys();
    for (uint32_t id = 1; id <= NODES; id++)
        assert_int_equal(take_messages(id), EVENTS);
}

static void the_masters_of_shards_share_the_events(void **state)
{
    (void)state;
    split_in_two();
    subscribe_everywhere(CLIENT_MODE_CLUSTER);
    expect_each_event_once_over_the_masters();
    ask(writer, "PUBLISH news hello", ":3");
    for (uint32_t id = 1; id <= NODES; id++) {
        assert_int_equal(take_messages(id), 1);
        struct connection *admin = connect_to(id);
        ask(admin, "CONFIG SET cluster-keyspace-events some", "-ERR * own, all");
        ask(admin, "CONFIG SET cluster-keyspace-events all;CONFIG GET cluster-keyspace-events", "+OK * all");
    }
    expect_all_events_everywhere();
}

/* The nodes cannot agree on the moment from which another master sends an event. */
static void a_subscriber_is_closed_when_its_share_changes(void **state)
{
    (void)state;
    split_in_two();
    subscribe_everywhere(CLIENT_MODE_CLUSTER);
    struct connection *of_news = connect_to(3);
    ask(of_news, "SUBSCRIBE news", "* :1");
    write_promptly("SHARD.MERGE INTO 1");
    pass(5000);
    write_keys();
    assert_true(subscribers[1]->ending + subscribers[2]->ending + subscribers[3]->ending >= 2);
    assert_false(of_news->ending);
}

static void the_spare_master_sends_no_events(void **state)
{
    (void)state;
    subscribe_everywhere(CLIENT_MODE_CLUSTER);
    expect_each_event_once_over_the_masters();
}

static void one_subscription_hears_everything_in_the_other_modes(void **state)
{
    (void)state;
    split_in_two();
    subscribe_everywhere(CLIENT_MODE_BOTH);
    expect_all_events_everywhere();
    for (uint32_t id = 1; id <= NODES; id++)
        fronts[id]->options.client_mode = CLIENT_MODE_STANDALONE;
    expect_all_events_everywhere();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_masters_of_shards_share_the_events, set_up_with_ports, tear_down),
        cmocka_unit_test_setup_teardown(a_subscriber_is_closed_when_its_share_changes, set_up_with_ports, tear_down),
        cmocka_unit_test_setup_teardown(the_spare_master_sends_no_events, set_up_with_ports, tear_down),
        cmocka_unit_test_setup_teardown(one_subscription_hears_everything_in_the_other_modes, set_up_with_ports, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
