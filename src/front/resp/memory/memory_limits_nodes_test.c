/* The memory that a group may use, and what the commands report of it, at three whole nodes. */
#include "front/resp/core/front_internal.h"
#include "front/resp/groups/groups_nodes_test.h"
#include "node/memory_margin.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"

static void submit_setrange(const char *key, const char *offset)
{
    struct buffer *out = node_request_begin(node_at(1), 0, false);
    size_t at = command_begin(out, OP_SETRANGE, 0, 3);
    assert_true(command_argument(out, span_string(key)) && command_argument(out, span_string(offset)) &&
                command_argument(out, span_string("x")));
    command_end(out, at);
    node_request_commit(node_at(1), 0, false, UNHEARD);
}

/* The commands are in the node before the first election. The large one needs more than half of a machine. */
static void expect_first_command_bounded(void)
{
    bench_connect(bench, 1, 2);
    submit_setrange("large", "2500000");
    submit_setrange("small", "0");
    join_third();
    struct connection *client = connect_to(1);
    ask(client, "EXISTS large;EXISTS small", ":0 :1");
}

static void a_group_that_restarts_before_its_first_entry_bounds_its_first_command(void **state)
{
    (void)state;
    prepare(4 << 20);
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, true);
    pass(0);
    for (uint32_t id = 1; id <= NODES; id++) {
        stop(id);
        start(id, false);
    }
    pass(0);
    expect_first_command_bounded();
}

/* The first node waits for the others longer than a request does. */
static void a_group_bounds_its_first_command_after_a_long_election(void **state)
{
    (void)state;
    prepare(4 << 20);
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, true);
    pass(5000);
    expect_first_command_bounded();
}

/* The voters have no other group, so they grant all to `default`, and the follower cannot lower that. */
static struct connection *connect_to_follower_with_group(void)
{
    prepare(4 << 20);
    start_and_join(true);
    struct connection *client = connect_to(1);
    ask(client, "MEMBER.PLAN default 1,2 K 0 STAY", "*");
    pass(2000);
    assert_true(node_follows(node_at(3), 3));
    client = connect_to(3);
    ask(client, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 3 PREFIX a:", "+OK");
    pass(2000);
    assert_int_equal(node_member_of(node_at(3), 0)->memory->bound, 2 << 20);
    return client;
}

static void a_follower_gives_its_groups_the_memory_that_default_does_not_use(void **state)
{
    (void)state;
    struct connection *client = connect_to_follower_with_group();
    ask(client, "SETRANGE large 1400000 x", ":1400001");
    ask(client, "SETRANGE a:fits 500000 x", ":500001");
    ask(client, "SETRANGE a:more 400000 x", "-OOM *");
}

static void a_follower_keeps_room_for_default_to_grow(void **state)
{
    (void)state;
    struct connection *client = connect_to_follower_with_group();
    ask(client, "SETRANGE a:fits 900000 x", ":900001");
    ask(client, "SETRANGE a:more 900000 x", "-OOM *");
    ask(client, "SETRANGE large 1900000 x", ":1900001");
    assert_in_range(node_data_bytes(node_at(3)), 2800000, 3 << 20);
}

/* Seven eighths of the follower's memory for data are 1,376,256 bytes. */
static void a_follower_evicts_at_maxmemory_but_not_because_it_is_small(void **state)
{
    (void)state;
    prepare(4 << 20);
    bench_machine(bench, 3)->options.memory_bytes = 3 << 20;
    start_and_join(true);
    struct connection *client = connect_to(1);
    ask(client, "MEMBER.PLAN default 1,2 K 0 STAY", "*");
    pass(2000);
    struct connection *at_follower = connect_to(3);
    ask(at_follower, "CONFIG SET maxmemory-policy allkeys-random;CONFIG SET maxmemory 1800000", "+OK +OK");
    ask(client, "SETRANGE a 750000 x;SETRANGE b 750000 x", ":750001 :750001");
    pass(500);
    ask(at_follower, "SET c 1", "+OK");
    ask(client, "DEL c;DBSIZE", ":1 :2");
    ask(at_follower, "CONFIG SET maxmemory 1000000", "+OK");
    pass(500);
    ask(client, "DBSIZE", ":1");
}

static void only_the_memory_of_the_nodes_that_have_a_group_counts(void **state)
{
    (void)state;
    (void)found_with_remote_group();
    struct connection *first = connect_to(1), *third = connect_to(3);
    ask(third, "GROUP.CREATE b PROTOCOL raft K 0 MEMBERS 3 PREFIX b:", "+OK");
    pass(2000);
    ask(third, "SET a:k v;SET b:k v", "+OK +OK");
    ask(first, "CONFIG SET maxmemory 1", "+OK");
    pass(1000);
    ask(first, "SET a:k w;SET b:k w", "-OOM * +OK");
    ask(third, "GET a:k", "$1 v"); /* each answer tells how full its node is */
    ask(third, "SET a:k x;SET b:k x", "-OOM * +OK");
    ask(first, "CONFIG SET maxmemory 0", "+OK");
    pass(1000);
    ask(third, "SET a:k y", "+OK");
}

static void memory_commands_describe_the_node(void **state)
{
    (void)state;
    found();
    struct connection *client = connect_to(1);
    ask(client, "MSET a 1 b 2 c 3 d 4 e 5 f 6;MEMORY DOCTOR", "+OK $* The group default holds *");
    ask(client, "MEMORY STATS", "?10 $15 total.allocated :* $14 overhead.total :* $10 keys.count :6 *");
    make_shard();
    ask(client, "SET g 7;MEMORY STATS", "+OK ?10 $15 total.allocated :* $14 overhead.total :* $10 keys.count :7 *");
    send_to(client, "GROUP.CREATE p PROTOCOL raft PREFIX p:");
    pass(3000);
    hears(client, "[^-]*");
    ask(client, "MULTI;SET p:1 x;MEMORY STATS;GET p:1;EXEC", "* ?3 +OK ?10 * keys.count :8 * $1 x");

    char pattern[128];
    snprintf(pattern, sizeof pattern, "$* The groups at this node hold %llu bytes. * noeviction. *",
             (unsigned long long)node_data_bytes(node_at(1)));
    ask(client, "MEMORY DOCTOR", pattern);

    uint64_t reads = node_counters(node_at(1))->reads;
    send_to(client, "MEMORY PURGE");
    assert_int_equal(node_counters(node_at(1))->reads - reads, 3);
    pass(100);
    hears(client, "+OK");
}

/* Node 1 first has no limit of memory, so its group has entries but no grant. After a restart with a limit, the guest's
 * write arrives in each of the first turns, one of which is that of the election. */
static void a_guests_write_does_not_overtake_the_first_grant_of_memory(void **state)
{
    for (int turns = 0; turns < 4; turns++) {
        if (turns > 0)
            (void)tear_down(state);
        assert_int_equal(found_with_remote_group()->memory->share, 0);
        struct machine *host = bench_machine(bench, 1);
        stop(1);
        host->options.memory_bytes = 4 << 20;
        start(1, false);
        bench_connect(bench, 1, 2);
        bench_connect(bench, 1, 3);
        struct connection *guest = connect_to(3);
        send_to(guest, "SETRANGE a:large 2500000 x");
        turn_at(3);
        for (int turn = 0; turn < turns; turn++) {
            machine_turn(host);
            (void)node_write(host->node);
        }
        assert_true(bench_carry(bench, 3, 1));
        pass(3000);
        hears(guest, "-OOM *");
    }
}

static void a_larger_node_has_no_less_for_data_or_beside_it(void **state)
{
    (void)state;
    for (uint64_t memory = 64 << 20; memory < UINT64_C(64) << 30; memory += 1 << 20) {
        assert_true(memory_for_data(memory + 1) >= memory_for_data(memory));
        assert_true(memory_margin(memory + 1) >= memory_margin(memory));
        assert_true(memory_for_data(memory + (1 << 20)) > memory_for_data(memory));
        assert_int_equal(memory_that_holds(memory_for_data(memory)), memory);
    }
}

/* The nodes' own heaps are only said to be large enough for their clients. */
static void found_large(uint64_t memory_bytes)
{
    prepare(memory_bytes);
    start_and_join(true);
    bench_machine(bench, 1)->options.working_bytes = SIZE_MAX;
}

static void a_large_node_has_three_quarters_for_data(void **state)
{
    (void)state;
    static const struct {
        uint64_t memory, data, clients;
    } mebibytes[] = {{2048, 1024, 512}, {3072, 2048, 512}, {4096, 3072, 512}, {16384, 12288, 2048}};
    for (size_t i = 0; i < sizeof mebibytes / sizeof *mebibytes; i++) {
        found_large(mebibytes[i].memory << 20);
        assert_int_equal(node_maxmemory(node_at(1)).keys_max, mebibytes[i].data << 20);
        assert_int_equal(node_reserve_bytes(node_at(1)), mebibytes[i].clients << 20);
        assert_int_equal(tear_down(NULL), 0);
    }
}

static void clients_get_less_while_maxmemory_takes_a_part_of_the_margin(void **state)
{
    (void)state;
    found_large(UINT64_C(64) << 30);
    fronts[1]->options.reserve_bytes = node_reserve_bytes(node_at(1));
    struct connection *client = connect_to(1);
    ask(client, "CONFIG SET maxmemory 60gb", "+OK");
    pass(100);
    assert_int_equal(fronts[1]->reserve.limit, UINT64_C(2) << 30);
    ask(client, "CONFIG SET maxmemory 0", "+OK");
    pass(100);
    assert_int_equal(fronts[1]->reserve.limit, UINT64_C(8) << 30);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_group_that_restarts_before_its_first_entry_bounds_its_first_command, tear_down),
        cmocka_unit_test_teardown(a_group_bounds_its_first_command_after_a_long_election, tear_down),
        cmocka_unit_test_teardown(a_follower_gives_its_groups_the_memory_that_default_does_not_use, tear_down),
        cmocka_unit_test_teardown(a_follower_keeps_room_for_default_to_grow, tear_down),
        cmocka_unit_test_teardown(a_follower_evicts_at_maxmemory_but_not_because_it_is_small, tear_down),
        cmocka_unit_test_teardown(only_the_memory_of_the_nodes_that_have_a_group_counts, tear_down),
        cmocka_unit_test(a_larger_node_has_no_less_for_data_or_beside_it),
        cmocka_unit_test(a_large_node_has_three_quarters_for_data),
        cmocka_unit_test_teardown(clients_get_less_while_maxmemory_takes_a_part_of_the_margin, tear_down),
        cmocka_unit_test_teardown(memory_commands_describe_the_node, tear_down),
        cmocka_unit_test_teardown(a_guests_write_does_not_overtake_the_first_grant_of_memory, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
