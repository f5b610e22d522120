/* Many large requests and replies at once: admission of updates, and reads that are left for later turns. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/kernel/node_lane.h"
#include "node/node_admission.h"
#include "testing/node_testing.h"

enum { UPDATE_BYTES = 2 << 20, UPDATES_ADMITTED = 8, REPLY_BYTES = 300 };

static int set_up(void **state)
{
    static struct protocol consensus;
    consensus = puppet_protocol;
    consensus.traits.quorum = quorum_majority;
    struct machine *machine = *state = bench_machine(bench_create(1, &consensus, &tally_service), 1);
    assert_int_equal(machine_start(machine, true), 0);
    machine_settle(machine);
    machine_puppet(machine)->updates = PUPPET_KEEP;
    return 0;
}

static int tear_down(void **state)
{
    bench_free(((struct machine *)*state)->bench);
    return 0;
}

static bool admits(const struct machine *machine)
{
    return node_admits_update(machine->node, BENCH_GROUP);
}

static void fill_window(struct machine *machine)
{
    static const uint8_t update[UPDATE_BYTES];
    for (uint64_t cookie = 1; cookie <= UPDATES_ADMITTED; cookie++) {
        assert_true(admits(machine));
        assert_true(buffer_append(node_request_begin(machine->node, BENCH_GROUP, false), update, sizeof update));
        node_request_commit(machine->node, BENCH_GROUP, false, cookie);
        assert_false(admits(machine)); /* this turn's bundle is full */
        machine_settle(machine);
    }
    assert_false(admits(machine));
}

static void answer_update(struct machine *machine, uint64_t number)
{
    struct member *member = machine->node->members[0];
    lane_answer(member, &member->lanes[0], number,
                &(struct answer){.kind = ANSWER_VALUE, .bytes = span_string("+OK\r\n")});
}

static void an_answer_admits_the_next_update(void **state)
{
    fill_window(*state);
    answer_update(*state, 1);
    assert_true(admits(*state));
}

static void a_small_log_admits_less(void **state)
{
    static const uint8_t update[UPDATE_BYTES];
    struct machine *machine = *state;
    machine->options.log_bytes = 16 * UPDATE_BYTES;
    assert_true(buffer_append(node_request_begin(machine->node, BENCH_GROUP, false), update, sizeof update));
    node_request_commit(machine->node, BENCH_GROUP, false, 1);
    machine_settle(machine);
    assert_false(admits(machine));
    machine->options.log_bytes *= 2;
    assert_true(admits(machine));
}

static void a_small_update_is_handed_in_beside_a_full_window(void **state)
{
    struct machine *machine = *state;
    fill_window(machine);
    machine_request(machine, false, TALLY_ADD, 1, 100);
    machine_settle(machine);
    assert_int_equal(puppet_count(machine_puppet(machine), EVENT_REQUEST, 0), UPDATES_ADMITTED + 1);
}

static void in_an_outage_all_are_admitted_so_that_they_can_time_out(void **state)
{
    struct machine *machine = *state;
    fill_window(machine);
    machine->bench->now_ns += machine->options.request_timeout_ns / 2;
    machine_turn(machine);
    assert_true(admits(machine));
}

static void a_full_window_gets_more_time_before_it_is_repeated(void **state)
{
    struct machine *machine = *state;
    fill_window(machine);
    answer_update(machine, 1);
    bench_advance(machine->bench, 2 * machine->spec.tuning.election_timeout_ns);
    assert_int_equal(node_counters(machine->node)->resubmitted, 0);
    bench_advance(machine->bench, 2 * machine->spec.tuning.election_timeout_ns);
    assert_int_equal(node_counters(machine->node)->resubmitted, UPDATES_ADMITTED - 1);
}

/* The disk completes no write, so the record is never delivered. */
static void a_bundle_that_awaits_its_commit_is_repeated_only_for_a_new_leader(void **state)
{
    static const uint8_t update[UPDATE_BYTES / 2];
    struct machine *machine = *state;
    struct member *member = machine->node->members[0];
    machine_puppet(machine)->updates = PUPPET_TAKE;
    assert_true(buffer_append(node_request_begin(machine->node, BENCH_GROUP, false), update, sizeof update));
    node_request_commit(machine->node, BENCH_GROUP, false, 1);
    for (int turn = 0; turn < 6; turn++, machine->bench->now_ns += machine->spec.tuning.election_timeout_ns)
        node_turn(machine->node, machine->bench->now_ns, machine->bench->now_ns);
    assert_int_equal(node_counters(machine->node)->resubmitted, 0);
    member_view_changed(member, member->view_number + 1, member->orderer);
    node_turn(machine->node, machine->bench->now_ns, machine->bench->now_ns);
    assert_int_equal(node_counters(machine->node)->resubmitted, 1);
}

/* Two replies exceed what a turn may build. */
static void read_ten(struct machine *machine)
{
    machine->spec.tuning.append_bytes_max = REPLY_BYTES / 3;
    for (uint64_t cookie = 1; cookie <= 10; cookie++)
        machine_request(machine, true, TALLY_SAY, REPLY_BYTES, cookie);
    machine_turn(machine);
    assert_int_equal(machine->answer_count, 2);
}

static void large_replies_are_spread_over_turns_and_keep_their_order(void **state)
{
    struct machine *machine = *state;
    read_ten(machine);
    machine_request(machine, true, TALLY_GET, 0, 11);
    machine_turn(machine);
    assert_int_equal(machine->answer_count, 4);
    machine_settle(machine);
    assert_int_equal(machine->answer_count, 11);
    for (uint32_t i = 0; i < 11; i++)
        assert_int_equal(machine->answers[i].cookie, i + 1);
}

static void a_read_behind_postponed_ones_still_needs_its_confirmation(void **state)
{
    struct machine *machine = *state;
    read_ten(machine);
    machine_puppet(machine)->reads = PUPPET_KEEP;
    machine_request(machine, true, TALLY_GET, 0, 11);
    machine_settle(machine);
    assert_int_equal(machine->answer_count, 10);
    assert_null(machine_answer(machine, 11));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_answer_admits_the_next_update),
        TEST(a_small_log_admits_less),
        TEST(a_small_update_is_handed_in_beside_a_full_window),
        TEST(in_an_outage_all_are_admitted_so_that_they_can_time_out),
        TEST(a_full_window_gets_more_time_before_it_is_repeated),
        TEST(a_bundle_that_awaits_its_commit_is_repeated_only_for_a_new_leader),
        TEST(large_replies_are_spread_over_turns_and_keep_their_order),
        TEST(a_read_behind_postponed_ones_still_needs_its_confirmation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
