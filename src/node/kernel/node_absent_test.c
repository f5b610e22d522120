/* What a member that is down, or connected and silent, costs the others. */
#include "base/time.h"
#include "node/succession/succession_testing.h"

enum { WRITES_A_SEGMENT = (256 << 10) / DISK_ALIGNMENT };

static uint64_t cold_reads(void)
{
    uint64_t reads = 0;
    for (uint32_t id = 1; id <= 3; id++)
        reads += node_at(id) != NULL ? node_wal_counters(node_at(id))->reads_cold : 0;
    return reads;
}

/* The new leader does not know what the old one has, and so offers it the term's first entries again and again. */
static void lose_leader(bool stays_connected)
{
    protocol_name = "raft";
    prepare(3);
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++) {
        machine->spec.tuning.log_entries_max = 1 << 14;
        machine->options.log_bytes = 64 << 20;
    }
    found();
    uint32_t lost = member_at(1)->orderer, other = lost % 3 + 1;
    struct greeting greeting;
    node_greeting_of(node_at(lost), &greeting);
    greeting.client_address = (struct span){0};
    machine_stop(bench_machine(bench, lost));
    pass(3000);
    if (stays_connected)
        node_peer_connected(node_at(member_at(other)->orderer), &greeting);
    add(other, 8 * WRITES_A_SEGMENT);
    pass(4000);
    uint64_t before = cold_reads();
    pass(3000);
    assert_int_equal(cold_reads(), before);

    node_peer_lost(node_at(member_at(other)->orderer), lost);
    start(lost, false);
    pass(3000);
    assert_int_equal(machine_tally(bench_machine(bench, lost))->total, total);
    assert_true(cold_reads() > before && node_counters(node_at(lost))->adoptions == 0);
}

static void the_log_is_not_read_for_a_node_that_is_down(void **state)
{
    (void)state;
    lose_leader(false);
}

static void nor_for_one_that_is_silent(void **state)
{
    (void)state;
    lose_leader(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_log_is_not_read_for_a_node_that_is_down, tear_down),
        cmocka_unit_test_teardown(nor_for_one_that_is_silent, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
