/* What a node says while it replays its log. */
#include "front/resp/core/front_nodes_test.h"
#include "node/node_loading.h"

enum { ENTRIES = 2000 };

/* One turn of one node, whose messages and writes take no time. */
static void turn(uint32_t id, int64_t ms)
{
    struct machine *machine = bench_machine(bench, id);
    bench->now_ns += ms * NS_PER_MS;
    machine_turn(machine);
    (void)node_write(machine->node);
    machine_disk(machine);
    (void)front_turn(fronts[id], bench->now_ns, bench->now_ns);
}

static void write_entries(void)
{
    struct connection *client = connect_to(1);
    for (int i = 0; i < ENTRIES; i++) {
        send_to(client, "INCR n");
        pass(0);
        hears(client, ":*");
    }
}

static void a_single_node_blames_no_other_and_executes_no_refused_write(void **state)
{
    (void)state;
    bench = bench_create(1, protocol_find("raft"), &kv_service);
    heap = heap_create_system(16 << 20);
    start(1, true);
    pass(2000);
    write_entries();
    stop(1);
    start(1, false);
    turn(1, 0);
    struct connection *reader = connect_to(1), *writer = connect_to(1), *asker = connect_to(1);
    send_to(reader, "GET n");
    send_to(writer, "INCR n");
    for (int i = 0; i < 8; i++)
        turn(1, 1000);
    send_to(asker, "INFO persistence");
    turn(1, 0);
    hears(asker, "* loading:1 *");
    hears(reader, "-LOADING *");
    hears(writer, "-LOADING *");
    pass(100);
    ask(asker, "INFO persistence;GET n", "* loading:0 *$4 2000");
    stop(1);
    heap_destroy_system(heap);
    bench_free(bench);
}

static void a_node_that_waits_for_a_quorum_is_not_loading(void **state)
{
    start_all();
    write_entries();
    stop(3);
    start(3, false);
    struct connection *client = connect_to(3);
    send_to(client, "GET n;INFO persistence");
    pass(6000);
    hears(client, "-CLUSTERDOWN * loading:0 *");
    join_third();
    ask(client, "GET n", "$4 2000");
    assert_false(node_is_loading(bench_machine(bench, 3)->node));
    assert_int_equal(tear_down(state), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_single_node_blames_no_other_and_executes_no_refused_write),
        cmocka_unit_test(a_node_that_waits_for_a_quorum_is_not_loading),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
