/* Real cores in several groups that share a tight disk, and a limit on open checkpoints (kernel/node_log_size.c). */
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_log_of_one_large_segment_gets_another, tear_down),
        cmocka_unit_test_teardown(growing_data_is_refused_only_without_room_for_three_checkpoints, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
