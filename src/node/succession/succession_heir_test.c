/* How the heir of a split gets its state. In most of these tests it is born at one node alone, which then dies for
 * good. The two others must make it again from what they have of its parent. */
#include "node/node_transfers.h"
#include "node/succession/heir_testing.h"

/* Node 2 does not hear that the heir is reserved, so it has no twin. Node 3 falls behind once its twin is ready. */
static bool lose(struct bench *lossy, const struct header *header)
{
    const struct kv_split *split = &node_shard(node_at(1), PARENT)->split;
    (void)lossy;
    if (header->group == DEFAULT)
        return header->kind == HEADER_MESSAGE && lossy->receiver == 2;
    return header->group == HEIR || (lossy->receiver == 3 && split_nodes_have(&split->ready, 3));
}

static bool heir_survives(const char *rule_off)
{
    const char *const rules[] = {rule_off, NULL};
    found_shard(rules);
    assert_string_equal(increment(1, PARENT, "a"), ":1\r\n");

    bench->lose = lose;
    split(PARENT, HEIR_SLOT);
    pass(5000);
    assert_int_equal(node_shard(node_at(2), PARENT)->split.phase, SPLIT_DIVIDED);
    assert_int_equal(node_shard(node_at(3), PARENT)->split.phase, SPLIT_FILLING);
    assert_false(node_hosts(node_at(2), HEIR));
    for (int i = 0; i < 2; i++) {
        for (int j = 0; j < PADDING; j++)
            assert_int_equal(increment(2, PARENT, "{b}padding")[0], ':');
        assert_int_equal(increment(2, PARENT, "b")[0], ':');
        node_checkpoint_ask(node_at(2), PARENT);
        pass(1000);
    }

    bench->lose = NULL;
    machine_stop(bench_machine(bench, 1));
    pass(10000);
    bool survives = strcmp(increment(2, HEIR, "a"), ":2\r\n") == 0;
    assert_string_equal(increment(3, PARENT, "b"), ":3\r\n");
    bench_free(bench);
    return survives;
}

static void the_parent_keeps_the_state_at_the_split(void **state)
{
    (void)state;
    assert_true(heir_survives(NULL));
}

static void otherwise_the_keys_of_the_heir_are_lost(void **state)
{
    (void)state;
    assert_false(heir_survives(SHARD_STATE_NOT_KEPT));
}

/* Node 3 has begun a new life, as every node does that joins. It is away from before the birth of the parent, so it has
 * no session there. Only the parent's roster shows that this life is older than the heir. */
static void miss_two_splits(void)
{
    found_cluster(NULL);
    machine_stop(bench_machine(bench, 3));
    lose_files(3, "identity");
    start(3, false);
    pass(3000);
    assert_true(node_at(3)->identity.since > 0);
    machine_stop(bench_machine(bench, 3));
    split(DEFAULT, 0);
    pass(2000);
    split(PARENT, HEIR_SLOT);
    pass(2000);
    assert_string_equal(increment(1, HEIR, "a"), ":1\r\n");
}

static void who_was_away_during_two_splits_has_forgotten_nothing(void **state)
{
    (void)state;
    miss_two_splits();
    machine_stop(bench_machine(bench, 1));
    start(3, false);
    pass(10000);
    assert_string_equal(increment(2, PARENT, "b"), ":1\r\n");
    assert_string_equal(increment(2, HEIR, "a"), ":2\r\n");
    bench_free(bench);
}

static void unless_it_loses_its_disk_after_it_has_voted(void **state)
{
    (void)state;
    miss_two_splits();
    start(3, false);
    pass(5000);
    assert_int_equal(node_member_of(node_at(3), HEIR)->start.kind, START_FIRST);
    assert_string_equal(increment(3, HEIR, "a"), ":2\r\n");
    machine_stop(bench_machine(bench, 3));
    lose_files(3, "");
    start(3, false);
    pass(5000);
    assert_false(member_learns(node_member_of(node_at(3), HEIR)));
    assert_int_equal(node_member_of(node_at(3), HEIR)->start.kind, START_AMNESIAC);
    bench_free(bench);
}

/* No client writes through node 3, and the first group has never changed its members. */
static void who_was_refilled_before_the_first_split_has_forgotten_nothing(void **state)
{
    (void)state;
    found_without_roster(NULL);
    machine_stop(bench_machine(bench, 3));
    lose_files(3, "");
    start(3, false);
    pass(5000);
    assert_true(node_at(3)->identity.since > 0);
    assert_null(node_known_roster(node_at(3), DEFAULT));
    machine_stop(bench_machine(bench, 3));
    split(DEFAULT, 0);
    pass(5000);
    assert_string_equal(increment(1, PARENT, "a"), ":1\r\n");

    machine_stop(bench_machine(bench, 1));
    start(3, false);
    pass(10000);
    assert_string_equal(increment(2, PARENT, "a"), ":2\r\n");
    bench_free(bench);
}

static bool lose_what_members_at_3_send(struct bench *lossy, const struct header *header)
{
    (void)lossy;
    return header->sender == 3 && header->kind != HEADER_NODE;
}

/* Node 3 begins a new life with all its data, and goes down again before any group has heard of that. */
static void miss_split_in_untold_life(void)
{
    found_shard(NULL);
    machine_stop(bench_machine(bench, 3));
    lose_files(3, "groups");
    bench->lose = lose_what_members_at_3_send;
    start(3, false);
    pass(1000);
    assert_true(member_life_is_untold(node_member_of(node_at(3), PARENT)));
    machine_stop(bench_machine(bench, 3));
    bench->lose = NULL;
    split(PARENT, HEIR_SLOT);
    pass(2000);
    assert_string_equal(increment(1, HEIR, "a"), ":1\r\n");
}

static void who_went_down_just_before_a_split_has_forgotten_nothing(void **state)
{
    (void)state;
    miss_split_in_untold_life();
    restart_all(); /* the roster of the heir is made from the log again */
    machine_stop(bench_machine(bench, 1));
    start(3, false);
    pass(10000);
    assert_string_equal(increment(2, HEIR, "a"), ":2\r\n");
    bench_free(bench);
}

static void unless_it_comes_back_with_an_empty_disk(void **state)
{
    (void)state;
    miss_split_in_untold_life();
    lose_files(3, "");
    start(3, false);
    pass(5000);
    assert_false(member_learns(node_member_of(node_at(3), HEIR)));
    assert_int_equal(node_member_of(node_at(3), HEIR)->start.kind, START_AMNESIAC);
    bench_free(bench);
}

static bool lose_default_for_3(struct bench *lossy, const struct header *header)
{
    return lossy->receiver == 3 && header->group == DEFAULT && header->type == SAY_ROSTER;
}

/* Node 3 misses the first change of members, and is then started to join. So its options name only nodes 1 and 2, while
 * its log of the shard begins with commands that all three founders executed. A server refuses this start only if its
 * identity still names the founders. */
static void rejoin_without_roster(bool roster_is_late)
{
    found_without_roster(NULL);
    pause_balancer();
    split(DEFAULT, 0);
    pass(2000);
    assert_string_equal(increment(3, PARENT, "a"), ":1\r\n");
    assert_null(node_known_roster(node_at(3), DEFAULT));
    struct machine *third = bench_machine(bench, 3);
    machine_stop(third);
    pass(2000);
    ask(1, 2, &(struct member_plan){.group = DEFAULT, MEMBERS(1, 2), .stay = true});
    pass(2000);

    third->spec.member_count = 2;
    third->spec.k = 0;
    bench->lose = roster_is_late ? lose_default_for_3 : NULL;
    start(3, false);
    pass(3000);
    assert_int_equal(node_known_roster(node_at(3), DEFAULT) == NULL, roster_is_late);
    bench->lose = NULL;
    pass(10000);
    assert_int_equal(node_digest(node_at(3), PARENT), node_digest(node_at(2), PARENT));
    machine_stop(bench_machine(bench, 1));
    pass(5000);
    assert_string_equal(increment(3, PARENT, "a"), ":2\r\n");
    bench_free(bench);
}

static void a_twin_does_not_replay_its_log_under_guessed_members(void **state)
{
    (void)state;
    rejoin_without_roster(false);
}

static void nor_is_it_filled_under_them(void **state)
{
    (void)state;
    rejoin_without_roster(true);
}

/* ---- nodes that find a split in their data ---- */

/* The messages of one node arrive, and the next node takes its turns. */
static void take_step(uint32_t step)
{
    uint32_t id = 1 + step % CLUSTER;
    bench->now_ns += 5 * NS_PER_MS;
    for (uint32_t to = 1; to <= CLUSTER; to++)
        if (to != id)
            (void)bench_carry(bench, id, to);
    machine_settle(bench_machine(bench, 1 + id % CLUSTER));
}

static bool is_listed(uint32_t number)
{
    const struct directory_group *shard = directory_find_number(node_directory(node_at(1)), number);
    return shard != NULL && shard->shard.standing == SHARD_LISTED;
}

/* The split has ended one way or the other, no key is lost, and a transfer can follow. */
static void expect_split_over(void)
{
    uint32_t owner = is_listed(HEIR) ? HEIR : PARENT, next = node_directory(node_at(1))->next_number;
    for (uint32_t id = 1; id <= CLUSTER; id++) {
        assert_null(directory_reserved_heir(node_directory(node_at(id)), PARENT));
        assert_int_equal(node_hosts(node_at(id), HEIR), owner == HEIR);
        assert_false(node_shard(node_at(id), PARENT)->sheds || node_shard(node_at(id), owner)->sheds);
    }
    assert_string_equal(increment(2, owner, "a"), ":2\r\n");
    assert_true(node_transfer_split(node_at(1), owner, HEIR_SLOT + 1, ++cookie, why));
    pass(2000);
    assert_string_equal(increment(3, next, "a"), ":3\r\n");
}

/* All nodes stop after each step of the split in turn. */
static void an_undecided_split_is_cancelled_and_a_decided_one_is_finished(void **state)
{
    uint32_t cancelled = 0, finished = 0, decided_in_tail = 0;
    (void)state;
    for (uint32_t steps = 1, was_over = false; !was_over; steps++) {
        assert_true(steps < 300);
        found_shard(NULL);
        pause_balancer();
        assert_string_equal(increment(1, PARENT, "a"), ":1\r\n");
        split(PARENT, HEIR_SLOT);
        for (uint32_t step = 0; step < steps; step++)
            take_step(step);
        const struct kv_split found = node_shard(node_at(1), PARENT)->split;
        bool was_decided = found.phase == SPLIT_DIVIDED || found.phase == SPLIT_CONFIRMED;
        was_over = is_listed(HEIR);
        copy_splits_go_on = false;
        restart_all();
        pass(3000);
        assert_true(is_listed(HEIR) || !was_decided);
        cancelled += found.ready.count > 0 && !is_listed(HEIR);
        finished += was_decided && !was_over;
        decided_in_tail += !was_decided && is_listed(HEIR);
        expect_split_over();
        bench_free(bench);
    }
    assert_true(cancelled > 0);
    assert_true(finished > 0);
    assert_true(decided_in_tail > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_parent_keeps_the_state_at_the_split),
        cmocka_unit_test(otherwise_the_keys_of_the_heir_are_lost),
        cmocka_unit_test(who_was_away_during_two_splits_has_forgotten_nothing),
        cmocka_unit_test(unless_it_loses_its_disk_after_it_has_voted),
        cmocka_unit_test(who_was_refilled_before_the_first_split_has_forgotten_nothing),
        cmocka_unit_test(who_went_down_just_before_a_split_has_forgotten_nothing),
        cmocka_unit_test(unless_it_comes_back_with_an_empty_disk),
        cmocka_unit_test(a_twin_does_not_replay_its_log_under_guessed_members),
        cmocka_unit_test(nor_is_it_filled_under_them),
        cmocka_unit_test(an_undecided_split_is_cancelled_and_a_decided_one_is_finished),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed;
}
