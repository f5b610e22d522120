/* What a replica that is far behind costs its source, and the replica's own checkpoints. */
#include "base/time.h"
#include "node/succession/succession_testing.h"

enum { REPLICA = 2, SEGMENT_BYTES = 256 << 10, WRITES_A_SEGMENT = SEGMENT_BYTES / DISK_ALIGNMENT };
enum { FAR_SEGMENTS = 14 };

/* One voter, which writes checkpoints only to keep its log that short, and one replica. */
static void grow_with(uint64_t segment_bytes, uint64_t log_bytes, const char *const *rules_off)
{
    protocol_name = "raft";
    prepare(1);
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++) {
        machine->spec.rules_off = rules_off;
        machine->spec.tuning.log_entries_max = 1 << 14;
        machine->options.allow_ablations = true;
        machine->options.log_bytes = log_bytes;
        machine->options.wal_segment_bytes = segment_bytes;
    }
    found();
    assert_true(node_admit_replica(node_at(1), &(struct seat){.node = REPLICA}, &(struct replica){.node = REPLICA},
                                   COOKIE_OF_PLANS, why));
    start(REPLICA, false);
    pass(3000);
    add(REPLICA, 1);
}

static void grow(uint64_t log_bytes, const char *const *rules_off)
{
    grow_with(SEGMENT_BYTES, log_bytes, rules_off);
}

/* The most that the voter reads from its disk in one millisecond while the replica catches up. */
static uint64_t most_cold_reads(const char *const *rules_off)
{
    grow(64 << 20, rules_off);
    machine_stop(bench_machine(bench, REPLICA));
    add(1, 8 * WRITES_A_SEGMENT);
    start(REPLICA, false);
    const uint64_t *reads = &node_wal_counters(node_at(1))->reads_cold;
    uint64_t first = *reads, before = *reads, most = 0;
    bench_connect(bench, 1, REPLICA);
    for (int ms = 0; (uint64_t)machine_tally(bench_machine(bench, REPLICA))->total < total; ms++, before = *reads) {
        assert_true(ms < 5000);
        bench_advance(bench, NS_PER_MS);
        most = *reads - before > most ? *reads - before : most;
    }
    assert_true(*reads - first >= 4 && node_counters(node_at(REPLICA))->adoptions == 0);
    return most;
}

static void a_source_reads_its_disk_once_a_turn_and_pauses(void **state)
{
    (void)state;
    assert_int_equal(most_cold_reads(NULL), 1);
}

static void without_the_rule_it_reads_all_at_once(void **state)
{
    (void)state;
    assert_true(most_cold_reads(RULE_LIST(REPLICA_READS_UNPACED)) > 1);
}

static uint64_t reads_in_turns; /* for which the voter's loop has waited */

/* Messages take half a round trip, and the voter's disk completes its fetches in between. */
static int round_trips_to_catch_up(void)
{
    enum { ROUND_TRIP_MS = 100 };
    struct machine *voter = bench_machine(bench, 1), *learner = bench_machine(bench, REPLICA);
    const uint64_t *reads = &node_wal_counters(voter->node)->reads_cold, first = *reads;
    int ms = 0;
    machine_stop(learner);
    add(1, FAR_SEGMENTS * (uint32_t)(voter->options.wal_segment_bytes / DISK_ALIGNMENT));
    start(REPLICA, false);
    bench_connect(bench, 1, REPLICA);
    voter->disk.completes_later = true;
    for (; (uint64_t)machine_tally(learner)->total < total; ms++, bench->now_ns += NS_PER_MS) {
        assert_true(ms < 100 * ROUND_TRIP_MS);
        node_peer_of(voter->node, REPLICA)->round_trip_ns = ROUND_TRIP_MS * NS_PER_MS;
        uint64_t before = *reads;
        machine_settle(voter);
        reads_in_turns += *reads - before;
        machine_disk(voter);
        machine_settle(learner);
        assert_true(*reads - before <= 1);
        if (ms % ROUND_TRIP_MS == 0)
            (void)bench_carry(bench, REPLICA, 1);
        if (ms % ROUND_TRIP_MS == ROUND_TRIP_MS - 1)
            (void)bench_carry(bench, 1, REPLICA);
    }
    assert_true(*reads - first >= FAR_SEGMENTS - 4 && node_counters(learner->node)->adoptions == 0);
    return ms / ROUND_TRIP_MS;
}

static void a_far_replica_gets_several_reads_from_the_disk_in_a_batch(void **state)
{
    (void)state;
    grow(64 << 20, NULL);
    assert_in_range(round_trips_to_catch_up(), 1, FAR_SEGMENTS / 2);
}

static void so_does_a_far_learner_with_a_seat(void **state)
{
    (void)state;
    protocol_name = "raft";
    prepare(1);
    bench->machines[0].spec.tuning.log_entries_max = 1 << 14;
    bench->machines[0].options.wal_segment_bytes = 1 << 20; /* shorter ones are not fetched in the background */
    found();
    join(REPLICA);
    add(REPLICA, 1);
    assert_in_range(round_trips_to_catch_up(), 1, FAR_SEGMENTS / 2);
}

static void a_source_does_not_wait_for_its_disk(void **state)
{
    (void)state;
    grow_with(1 << 20, 64 << 20, NULL); /* shorter segments are not fetched in the background */
    reads_in_turns = 0;
    assert_in_range(round_trips_to_catch_up(), 1, FAR_SEGMENTS / 2);
    assert_int_equal(reads_in_turns, 0);
}

static void a_replica_gets_a_checkpoint_rather_than_a_longer_log(void **state)
{
    enum { LOG_SEGMENTS = 4 };
    (void)state;
    grow(LOG_SEGMENTS * SEGMENT_BYTES, NULL);
    const struct fill_ask stuck = {member_at(REPLICA)->state_index, WANT_HOLD};
    machine_stop(bench_machine(bench, REPLICA));
    for (int i = 0; i < 3 * LOG_SEGMENTS; i++) {
        member_hears_ask(member_at(1), member_fellow(member_at(1), REPLICA), &stuck);
        add(1, WRITES_A_SEGMENT);
        pass(1000);
        assert_in_range(node_wal_counters(node_at(1))->segment_bytes, 0, (LOG_SEGMENTS + 2) * SEGMENT_BYTES);
    }
    start(REPLICA, false);
    pass(3000);
    assert_int_equal(machine_tally(bench_machine(bench, REPLICA))->total, total);
    assert_int_equal(node_counters(node_at(REPLICA))->adoptions, 1);
}

/* A learner writes no checkpoint while it knows a roster that its disk does not. */
static void a_save_that_cannot_begin_at_once_begins_later(void **state)
{
    (void)state;
    grow(64 << 20, NULL);
    struct member *replica = member_at(REPLICA);
    node_known_note_later(replica->node, replica->node->now_ns + NS_PER_S);
    node_checkpoint_ask(replica->node, BENCH_GROUP);
    pass(500);
    assert_true(replica->saving.asked && replica->checkpoint_index < replica->state_index);
    pass(1500);
    assert_false(replica->saving.asked || replica->saving.failed);
    assert_int_equal(replica->checkpoint_index, replica->state_index);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_source_reads_its_disk_once_a_turn_and_pauses, tear_down),
        cmocka_unit_test_teardown(without_the_rule_it_reads_all_at_once, tear_down),
        cmocka_unit_test_teardown(a_far_replica_gets_several_reads_from_the_disk_in_a_batch, tear_down),
        cmocka_unit_test_teardown(so_does_a_far_learner_with_a_seat, tear_down),
        cmocka_unit_test_teardown(a_source_does_not_wait_for_its_disk, tear_down),
        cmocka_unit_test_teardown(a_replica_gets_a_checkpoint_rather_than_a_longer_log, tear_down),
        cmocka_unit_test_teardown(a_save_that_cannot_begin_at_once_begins_later, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
