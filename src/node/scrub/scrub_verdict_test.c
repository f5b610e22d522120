/* Who goes to be refilled, and above all who does not. The simulator has the rest (lab/world/world_scrub.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/error.h"
#include "node/scrub/scrub_internal.h"
#include "protocol/registry.h"
#include "testing/node_testing.h"

enum { SLICES = 12, TOTAL_AT = 2, TICKS_AT = 9 };

static struct bench *bench;
static struct service sliced;
static const char *rules_off[2];
static bool has_two_groups;
static uint64_t slice_count = SLICES;

static struct service_slice slice(void *self, struct service_place from, uint64_t bytes)
{
    const struct tally *tally = self;
    uint64_t digest = from.position == TOTAL_AT ? (uint64_t)tally->total : from.position == TICKS_AT ? tally->ticks : 0;
    return (struct service_slice){digest, bytes, from.position + 1 == slice_count,
                                  .next = {.position = from.position + 1}};
}

static struct machine *at(uint32_t id)
{
    return bench_machine(bench, id);
}

static void start(uint32_t id, bool init)
{
    assert_int_equal(machine_start(at(id), init), 0);
    for (uint32_t other = 1; other <= bench->node_count; other++)
        if (other != id && at(other)->node != NULL)
            bench_connect(bench, id, other);
}

/* As a host does, a node that stops to begin anew is started again. Returns a bit for the id of each that did. */
static uint32_t pass(int64_t ms)
{
    uint32_t restarted = 0;
    for (; ms > 0; ms -= 10) {
        bench_advance(bench, 10 * NS_PER_MS);
        for (uint32_t id = 1; id <= bench->node_count; id++) {
            if (at(id)->node == NULL || node_failure(at(id)->node) == NULL)
                continue;
            assert_true(node_scrub_has_stopped(at(id)->node) && node_begins_anew(at(id)->node));
            machine_stop(at(id));
            start(id, false);
            restarted |= 1u << id;
        }
    }
    return restarted;
}

static uint32_t scrub_all(void)
{
    for (uint32_t id = 1; id <= bench->node_count; id++)
        if (at(id)->node != NULL)
            node_scrub_ask(at(id)->node, 0);
    return pass(4000);
}

static struct scrub_status status(uint32_t id)
{
    return node_scrub_status(at(id)->node);
}

/* Node 1 comes to lead both. */
static void add_second_group(uint32_t id)
{
    static struct group_spec specs[BENCH_NODES_MAX][2];
    struct group_spec *own = specs[id - 1];
    at(id)->spec.tuning.election_timeout_ns *= id == 1 ? 1 : 4;
    own[0] = own[1] = at(id)->spec;
    own[1].group = BENCH_GROUP + 1;
    own[1].name = "second";
    at(id)->options.groups = own;
    at(id)->options.group_count = 2;
}

/* Returns the leader. */
static uint32_t begin(const char *protocol, uint32_t nodes)
{
    sliced = tally_service;
    sliced.slice = slice;
    bench = bench_create(nodes, protocol_find(protocol), &sliced);
    for (uint32_t id = 1; id <= nodes; id++) {
        at(id)->options.seed = 100 * id;
        at(id)->options.wal_segment_bytes = 256 << 10;
        at(id)->options.allow_ablations = true;
        at(id)->spec.rules_off = rules_off;
        at(id)->spec.k = (nodes - 1) / 2;
        if (has_two_groups)
            add_second_group(id);
        start(id, true);
    }
    pass(2000);
    machine_request(at(1), false, TALLY_ADD, 40, 1);
    pass(200);
    assert_int_equal(machine_tally(at(nodes))->total, 40);
    return at(1)->node->members[0]->orderer;
}

static int end(void **state)
{
    (void)state;
    bench_free(bench);
    rules_off[0] = NULL;
    has_two_groups = false;
    slice_count = SLICES;
    return 0;
}

static void a_leader_that_differs_is_refilled_and_the_next_one_ends_the_pass(void **state)
{
    uint32_t leader = begin(*state, 3), other = leader % 3 + 1;
    machine_tally(at(leader))->total ^= 1;
    node_checkpoint_ask(at(leader)->node, BENCH_GROUP);
    pass(200);
    assert_int_equal(scrub_all(), 1u << leader);
    assert_int_equal(machine_tally(at(leader))->total, 40);
    assert_int_equal(status(leader).counters.refills, 1);
    assert_int_equal(node_scrub_report(at(other)->node, 1)->node, leader);
    assert_true(status(other).counters.compared_groups > 0);
    assert_int_equal(status(other).groups_left, 0);
    assert_int_equal(scrub_all(), 0);
}

static int (*do_on_disk)(struct disk *disk, const struct disk_request *request);

static int refuse_renaming(struct disk *disk, const struct disk_request *request)
{
    return request->op == DISK_RENAME ? ERROR_IO : do_on_disk(disk, request);
}

/* A restart would only load the wrong state again. */
static void who_cannot_set_its_checkpoint_aside_asks_for_an_empty_directory(void **state)
{
    (void)state;
    uint32_t leader = begin("raft", 3);
    struct machine *wrong = at(leader % 3 + 1);
    machine_tally(wrong)->total ^= 1;
    node_checkpoint_ask(wrong->node, BENCH_GROUP);
    pass(200);
    do_on_disk = wrong->disk.door.now;
    wrong->disk.door.now = refuse_renaming;
    node_scrub_ask(at(leader)->node, 0);
    bench_advance(bench, 4 * NS_PER_S);
    assert_non_null(node_failure(wrong->node));
    assert_non_null(strstr(node_failure(wrong->node), "an empty data directory"));
    assert_false(node_begins_anew(wrong->node));
}

static void of_two_members_neither_goes(void **state)
{
    (void)state;
    begin("raft", 2);
    machine_tally(at(2))->total ^= 1;
    assert_int_equal(scrub_all(), 0);
    assert_int_equal(status(1).groups_disputed + status(2).groups_disputed, 2);
    machine_tally(at(2))->total ^= 1;
    assert_int_equal(scrub_all(), 0);
    assert_int_equal(status(1).groups_disputed + status(2).groups_disputed, 0);
}

static void nobody_goes_while_the_third_is_away(void **state)
{
    (void)state;
    uint32_t wrong = begin("raft", 3) % 3 + 1, away = wrong % 3 + 1;
    machine_stop(at(away));
    machine_tally(at(wrong))->total ^= 1;
    assert_int_equal(scrub_all() | pass(4000), 0);
    assert_int_equal(status(wrong).groups_disputed, 1);
    assert_int_equal(status(wrong).counters.slices_partial, SLICES);
    start(away, false);
    uint32_t gone = pass(1000); /* its digests of the marks that it has missed may decide it already */
    assert_int_equal(gone | scrub_all(), 1u << wrong);
}

static void expect_pass_kept(uint32_t leader, uint64_t slices, uint64_t kept)
{
    uint64_t passes = status(leader).counters.compared_groups;
    slice_count = slices;
    node_scrub_ask(at(leader)->node, UINT64_C(1) << 30);
    for (uint32_t turns = 0; status(leader).counters.compared_groups == passes; turns++) {
        assert_true(turns < 10000);
        assert_int_equal(pass(10), 0);
    }
    const struct member_scrub *state = member_scrub_of(at(leader)->node->members[0]);
    uint64_t index = 0;
    for (uint64_t number = state->mark_count - kept; number < state->mark_count; number++) {
        assert_true(mark_at(state, number)->index > index);
        assert_int_equal(mark_at(state, number)->comparison, state->comparison);
        index = mark_at(state, number)->index;
    }
}

static void the_marks_of_one_pass_are_kept_up_to_a_limit(void **state)
{
    (void)state;
    uint32_t leader = begin("raft", 3);
    const struct member_scrub *scrub = member_scrub_of(at(leader)->node->members[0]);
    for (uint32_t i = 0; i < 7; i++) /* the ring wraps */
        expect_pass_kept(leader, SLICES, SLICES);
    assert_int_equal(scrub->mark_capacity, MARKS_KEPT_MIN);
    expect_pass_kept(leader, 200, 200);
    assert_int_equal(scrub->mark_capacity, 256);
    expect_pass_kept(leader, MARKS_KEPT_MAX + 100, MARKS_KEPT_MAX);
    assert_int_equal(scrub->mark_capacity, MARKS_KEPT_MAX);
}

static bool loses_pleas(struct bench *same, const struct header *header)
{
    (void)same;
    return header->kind == HEADER_NODE && header->type == SCRUB_MAY_I_GO;
}

/* If both went, the third alone could fill neither. */
static void two_of_three_that_differ_in_different_slices_both_stay(void **state)
{
    (void)state;
    begin("raft", 3);
    machine_tally(at(1))->total ^= 1;
    machine_tally(at(2))->ticks ^= 1;
    bench->lose = loses_pleas;
    assert_int_equal(scrub_all(), 0);
    bench->lose = NULL;
    assert_int_equal(pass(4000), 0);
    assert_int_equal(status(1).groups_outvoted + status(2).groups_outvoted, 2);
    assert_int_equal(status(3).groups_outvoted, 0);
}

static void two_of_five_that_agree_with_each_other_are_both_refilled(void **state)
{
    (void)state;
    begin("raft", 5);
    machine_tally(at(2))->total = machine_tally(at(4))->total = 41;
    assert_int_equal(scrub_all(), 1u << 2 | 1u << 4);
    assert_int_equal(machine_tally(at(2))->total + machine_tally(at(4))->total, 80);
}

static void a_member_whose_clock_is_an_hour_ahead_is_compared_too(void **state)
{
    (void)state;
    uint32_t wrong = begin("raft", 3) % 3 + 1;
    at(wrong)->wall_ahead_ns += 3600 * NS_PER_S;
    machine_tally(at(wrong))->total ^= 1;
    assert_int_equal(scrub_all(), 1u << wrong);
}

static void with_one_witness_a_sound_member_takes_itself_for_wrong(void **state)
{
    (void)state;
    rules_off[0] = SCRUB_ONE_WITNESS;
    begin("raft", 3);
    machine_tally(at(1))->total ^= 1;
    scrub_all();
    assert_int_equal(status(2).groups_outvoted, 1);
}

static void a_checkpoint_that_is_kept_brings_the_fault_back(void **state)
{
    (void)state;
    rules_off[0] = SCRUB_CHECKPOINT_KEPT;
    begin("raft", 3);
    machine_tally(at(1))->total ^= 1;
    node_checkpoint_ask(at(1)->node, BENCH_GROUP);
    pass(200);
    assert_int_equal(scrub_all(), 1u << 1);
    assert_int_equal(machine_tally(at(1))->total, 41);
}

/* ---- the pass that was asked for ---- */

enum { FAST_RATE = 10 * SCRUB_SLICE_BYTES, FAST_PASS_MS = SLICES * 100 };

/* One pass follows the other, at a slice a second. Returns the leader, in the middle of a pass. */
static uint32_t begin_without_pauses(void)
{
    uint32_t leader = begin("raft", 3);
    for (uint32_t id = 1; id <= 3; id++) {
        at(id)->options.scrub_interval_ns = NS_PER_MS;
        at(id)->options.scrub_rate_bytes = SCRUB_SLICE_BYTES;
    }
    scrub_all();
    pass(500);
    return leader;
}

static uint64_t slices_within(uint32_t id, int64_t ms)
{
    uint64_t before = status(id).counters.slices;
    pass(ms);
    return status(id).counters.slices - before;
}

/* The files are read at once, so that only the group is waited for. */
static void ask_fast(uint32_t id)
{
    node_scrub_ask(at(id)->node, FAST_RATE);
    node_scrub_ask_files(at(id)->node, SCRUB_RATE_BYTES_MAX);
}

static uint64_t slices_while_asked(uint32_t id)
{
    uint64_t slices = 0;
    for (int ms = 0; ms < 2 * FAST_PASS_MS && status(id).asked_left; ms += 10)
        slices += slices_within(id, 10);
    assert_false(status(id).asked_left);
    return slices;
}

static void a_request_and_its_rate_end_after_one_whole_pass(void **state)
{
    (void)state;
    uint32_t leader = begin_without_pauses();
    for (uint32_t id = 1; id <= 3; id++)
        ask_fast(id);
    assert_int_equal(slices_while_asked(leader), SLICES);
    assert_int_equal(slices_within(leader, 2500), 3);
    for (uint32_t id = 1; id <= 3; id++)
        assert_true(status(id).groups_left == 1 && !status(id).asked_left);
}

static void a_new_leader_ends_the_pass_at_the_rate_that_was_asked_for(void **state)
{
    (void)state;
    uint32_t leader = begin_without_pauses(), other = leader % 3 + 1;
    for (uint32_t id = 1; id <= 3; id++)
        ask_fast(id);
    uint64_t before = status(other).counters.compared_bytes;
    pass(200);
    machine_stop(at(leader));
    pass(3000);
    assert_true(status(other).counters.compared_bytes - before >= SLICES * SCRUB_SLICE_BYTES);
}

static void a_rate_that_only_a_follower_was_asked_for_is_forgotten(void **state)
{
    (void)state;
    uint32_t leader = begin("raft", 3), other = leader % 3 + 1;
    for (uint32_t id = 1; id <= 3; id++) {
        at(id)->options.scrub_rate_bytes = SCRUB_SLICE_BYTES;
        if (id != leader)
            ask_fast(id);
    }
    pass(ASKED_RATE_KEPT_S * 1000);
    machine_stop(at(leader));
    assert_in_range(slices_within(other, 5000), 1, 5);
}

static void a_follower_that_is_asked_after_its_leader_waits_for_no_second_pass(void **state)
{
    (void)state;
    uint32_t leader = begin_without_pauses(), late = leader % 3 + 1;
    ask_fast(leader);
    assert_int_equal(slices_within(late, 90), 1);
    ask_fast(late);
    assert_int_equal(slices_while_asked(late), SLICES - 1);
    assert_int_equal(slices_within(late, 500), 1);
    assert_false(status(late).asked_left);
}

static void a_follower_tells_of_the_pass_that_ended_before_it_was_asked(void **state)
{
    (void)state;
    uint32_t leader = begin_without_pauses(), late = leader % 3 + 1;
    uint64_t before = status(late).counters.comparisons;
    ask_fast(leader);
    slices_while_asked(leader);
    ask_fast(late);
    assert_int_equal(status(late).left_compared, 0); /* its files are left too */
    pass(500);
    assert_int_equal(status(late).left_compared, before + 1);
    uint64_t asked_bytes = status(late).counters.asked_bytes;
    pass(1000);
    assert_int_equal(status(late).counters.asked_bytes - asked_bytes, SCRUB_SLICE_BYTES);
    ask_fast(leader);
    pass(500);
    assert_int_equal(status(leader).left_compared, 0);
}

/* Returns the leader of both, which has just been asked for a pass. */
static uint32_t begin_with_two_groups(void)
{
    has_two_groups = true;
    uint32_t leader = begin_without_pauses();
    assert_int_equal(at(leader)->node->members[1]->orderer, leader);
    ask_fast(leader);
    return leader;
}

static uint64_t progress_within(uint32_t id, int64_t ms)
{
    uint64_t before = status(id).counters.asked_bytes;
    assert_true(slices_within(id, ms) > 0);
    return status(id).counters.asked_bytes - before;
}

static bool loses_second_group(struct bench *same, const struct header *header)
{
    (void)same;
    return header->group == BENCH_GROUP + 1;
}

/* The second group misses its turn, because it has no quorum. Then it has to wait for a background pass of the first.
 */
static void a_background_pass_is_progress_only_while_a_request_waits_behind_it(void **state)
{
    (void)state;
    uint32_t leader = begin_with_two_groups();
    struct member *const *members = at(leader)->node->members;
    bench->lose = loses_second_group;
    pass(3000);
    assert_true(!member_owes_pass(members[0]) && members[1]->orderer != leader && status(leader).asked_left);
    assert_int_equal(progress_within(leader, 2000), 0);
    bench->lose = NULL;
    pass(3000);
    assert_true(members[1]->orderer == leader && member_owes_pass(members[1]));
    assert_int_equal(progress_within(leader, 2000), 2 * SCRUB_SLICE_BYTES);
    pass(SLICES * 1000);
    assert_false(status(leader).asked_left);
    assert_int_equal(progress_within(leader, 2000), 0);
}

static bool takes_a_nanosecond(struct bench *same, const struct header *header)
{
    (void)header;
    same->now_ns++;
    return false;
}

static void a_group_that_is_due_again_at_once_lets_the_other_have_its_turn(void **state)
{
    (void)state;
    uint32_t leader = begin_with_two_groups();
    at(leader)->options.scrub_interval_ns = 1;
    bench->lose = takes_a_nanosecond;
    pass(3 * FAST_PASS_MS);
    assert_false(status(leader).asked_left);
}

int main(void)
{
    static char raft[] = "raft", paxos[] = "paxos";
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate_setup_teardown(a_leader_that_differs_is_refilled_and_the_next_one_ends_the_pass, NULL,
                                                 end, raft),
        cmocka_unit_test_prestate_setup_teardown(a_leader_that_differs_is_refilled_and_the_next_one_ends_the_pass, NULL,
                                                 end, paxos),
        cmocka_unit_test_teardown(who_cannot_set_its_checkpoint_aside_asks_for_an_empty_directory, end),
        cmocka_unit_test_teardown(of_two_members_neither_goes, end),
        cmocka_unit_test_teardown(nobody_goes_while_the_third_is_away, end),
        cmocka_unit_test_teardown(the_marks_of_one_pass_are_kept_up_to_a_limit, end),
        cmocka_unit_test_teardown(two_of_three_that_differ_in_different_slices_both_stay, end),
        cmocka_unit_test_teardown(two_of_five_that_agree_with_each_other_are_both_refilled, end),
        cmocka_unit_test_teardown(a_member_whose_clock_is_an_hour_ahead_is_compared_too, end),
        cmocka_unit_test_teardown(with_one_witness_a_sound_member_takes_itself_for_wrong, end),
        cmocka_unit_test_teardown(a_checkpoint_that_is_kept_brings_the_fault_back, end),
        cmocka_unit_test_teardown(a_request_and_its_rate_end_after_one_whole_pass, end),
        cmocka_unit_test_teardown(a_new_leader_ends_the_pass_at_the_rate_that_was_asked_for, end),
        cmocka_unit_test_teardown(a_rate_that_only_a_follower_was_asked_for_is_forgotten, end),
        cmocka_unit_test_teardown(a_follower_that_is_asked_after_its_leader_waits_for_no_second_pass, end),
        cmocka_unit_test_teardown(a_follower_tells_of_the_pass_that_ended_before_it_was_asked, end),
        cmocka_unit_test_teardown(a_background_pass_is_progress_only_while_a_request_waits_behind_it, end),
        cmocka_unit_test_teardown(a_group_that_is_due_again_at_once_lets_the_other_have_its_turn, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
