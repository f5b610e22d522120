/* Real cores in several groups that share a tight disk, and a limit on open checkpoints (kernel/node_log_size.c). */
#include "node/node_admission.h"
#include "node/node_shards.h"
#include "node/succession/succession_groups_testing.h"

enum { SEGMENT = 64 << 10, LOG = 16 * SEGMENT, VALUE = 8000, GROUPS_MAX = DIRECTORY_GROUPS_FEW + 1 };

static void begin(const char *protocol, uint32_t nodes, uint64_t segment_bytes, size_t capacity)
{
    protocol_name = protocol;
    prepare(nodes);
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++) {
        machine->spec.tuning.log_entries_max = 4096;
        machine->spec.tuning.checkpoint_interval = 512;
        machine->spec.group = group = DEFAULT;
        machine->spec.service = &kv_groups_service;
        machine->options.groups_max = GROUPS_MAX;
        machine->options.wal_segment_bytes = segment_bytes;
        machine->options.log_bytes = LOG;
        machine->disk.capacity = capacity;
    }
    found();
}

/* Each has a member at every node. */
static void create_groups(uint32_t count)
{
    const struct group_spec *spec = &bench->machines[0].spec;
    while (group < count) {
        char name[16];
        uint8_t numbers[1 + NODES][4];
        snprintf(name, sizeof name, "g%ux", ++group);
        struct span words[5 + NODES] = {span_string(name), span_string(protocol_name), span_string("kv"),
                                        span_string(name)};
        for (uint32_t i = 0; i <= spec->member_count; i++) {
            store_u32(numbers[i], i == 0 ? spec->k : i);
            words[4 + i] = span_of(numbers[i], 4);
        }
        submit(1, DEFAULT, OP_GROUP_CREATE, words, 5 + spec->member_count);
        assert_int_not_equal(answer_at(1)[0], '-');
    }
    pass(1000);
}

static bool set(uint32_t to, uint32_t key)
{
    static const uint8_t value[VALUE];
    char name[32];
    snprintf(name, sizeof name, "g%ux%u", to, key);
    submit(1, to, OP_SET, (struct span[]){span_string(name), span_of(value, VALUE)}, 2);
    bench_advance(bench, NS_PER_MS);
    return answer_at(1)[0] == '+';
}

/* Enough to fill the log three times. */
static void assert_takes_writes(void)
{
    for (uint32_t i = 0; i < 3 * LOG / VALUE; i++)
        assert_true(set(group, 0));
}

/* The nodes are restarted with smaller segments. Their disks have no room for a second copy of the first one. */
static void a_log_of_one_large_segment_gets_another(void **state)
{
    (void)state;
    begin("pbft", 4, 2 * LOG, 3 * LOG);
    for (uint32_t id = 1; id <= 4; id++)
        bench_machine(bench, id)->options.wal_segment_bytes = SEGMENT;
    restart_all();
    assert_takes_writes();
}

static void growing_data_is_refused_only_without_room_for_three_checkpoints(void **state)
{
    (void)state;
    uint32_t keys = 0;
    begin("pbft", 4, SEGMENT, 4 * LOG);
    while (set(DEFAULT, keys))
        keys++;
    assert_true(keys * VALUE > LOG);
    for (uint32_t id = 1; id <= 4; id++)
        bench_machine(bench, id)->disk.capacity = 2 * LOG + 3 * keys * VALUE;
    pass(11000);
    assert_takes_writes();
}

/* No checkpoint succeeds until the log takes no more. Then no segment can go before each group has one. */
static void a_log_beyond_its_size_leaves_room_for_all_groups(void **state)
{
    (void)state;
    begin("raft", 1, SEGMENT, 6 * LOG);
    create_groups(6);
    struct disk_testing *disk = &bench_machine(bench, 1)->disk;
    disk->fail_writes = ERROR_IO;
    disk->fail_sync_only = true;
    for (uint32_t i = 0; set(1 + i % 6, i % 120); i++)
        ;
    assert_true(wal_counters(node_at(1)->wal)->segment_bytes > 4 * LOG);
    disk->fail_writes = OK;
    pass(60000);
    assert_takes_writes();
}

static void a_split_holds_no_log_once_it_is_over(void **state)
{
    (void)state;
    begin("raft", 3, SEGMENT, SIZE_MAX);
    assert_true(set(DEFAULT, 0));
    assert_true(node_transfer_split(node_at(1), DEFAULT, 0, ++cookie, why));
    assert_int_equal(answer_at(1)[0], '+');
    pass(500);
    assert_int_equal(node_directory(node_at(1))->shard_count, 1);
    for (uint32_t i = 0; i < 3 * LOG / VALUE; i++) {
        assert_true(set(1, 0));
        for (uint32_t id = 1; id <= 3; id++)
            assert_in_range(wal_counters(node_at(id)->wal)->segment_bytes, 0, LOG + LOG / 2);
    }
}

static bool loses_all(struct bench *unused, const struct header *header)
{
    (void)unused;
    return header->kind != HEADER_NODE;
}

/* Each update is all that one group may have under way. */
static void all_groups_share_a_limit_on_large_updates(void **state)
{
    static const uint8_t value[LOG];
    (void)state;
    begin("raft", 3, SEGMENT, SIZE_MAX);
    create_groups(5);
    for (uint32_t to = 1; to <= 5; to++)
        assert_true(set(to, 0));
    bench->lose = loses_all;
    for (uint32_t to = 1; to <= 4; to++) {
        assert_true(node_admits_update(node_at(1), to));
        submit(1, to, OP_SET, (struct span[]){span_string("k"), span_of(value, sizeof value)}, 2);
        machine_turn(bench_machine(bench, 1));
    }
    assert_true(node_knows_orderer(node_at(1), 5));
    assert_false(node_admits_update(node_at(1), 5));
    /* Groups that get no answers do not keep the others out for long. */
    bench->now_ns += node_request_timeout_ns(node_at(1)) / 2;
    machine_turn(bench_machine(bench, 1));
    assert_int_equal(node_at(1)->admitted_bytes, 0);
}

static bool loses_votes_of_successors(struct bench *unused, const struct header *header)
{
    (void)unused;
    const struct member *to = node_member_of(node_at(bench->receiver), header->group);
    return header->kind != HEADER_NODE && to != NULL && to->spec->instance == 1;
}

/* Node 2 asks as a learner does whose offers differ, in all groups at once. */
static void many_groups_take_turns_to_save_the_state_at_their_stop(void **state)
{
    (void)state;
    begin("pbft", 5, 4 * LOG, SIZE_MAX);
    create_groups(GROUPS_MAX);
    bench->lose = loses_votes_of_successors;
    for (group = 1; group <= GROUPS_MAX; group++) {
        ask(1, 2, &(struct member_plan){.group = group, .k = PLAN_K_KEPT, MEMBERS(1, 2, 3, 4)});
        pass(200);
    }
    for (uint32_t round = 0; round < 3; round++) {
        for (group = 1; group <= GROUPS_MAX; group++)
            succession_send(node_at(2), group, 1, FILL_ASK, &(struct fill_ask){.want = WANT_CHECKPOINT});
        bench_machine(bench, 1)->disk.completes_later = true;
        machine_turn(bench_machine(bench, 2));
        assert_true(bench_carry(bench, 2, 1));
        assert_in_range(node_at(1)->checkpoints_open, 1, 8);
        pass(100);
    }
    for (group = 1; group <= GROUPS_MAX; group++) {
        const struct member *member = node_member_of(node_at(1), group);
        assert_int_equal(member->spec->instance, 1);
        assert_int_equal(member->checkpoint_index, member->spec->before);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_log_of_one_large_segment_gets_another, tear_down),
        cmocka_unit_test_teardown(growing_data_is_refused_only_without_room_for_three_checkpoints, tear_down),
        cmocka_unit_test_teardown(a_log_beyond_its_size_leaves_room_for_all_groups, tear_down),
        cmocka_unit_test_teardown(a_split_holds_no_log_once_it_is_over, tear_down),
        cmocka_unit_test_teardown(all_groups_share_a_limit_on_large_updates, tear_down),
        cmocka_unit_test_teardown(many_groups_take_turns_to_save_the_state_at_their_stop, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
