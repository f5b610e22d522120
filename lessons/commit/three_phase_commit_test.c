/* Three-phase commit, by Skeen 1981 and by Bernstein, Hadzilacos and Goodman 1987, section 7.5 ("BHG"). Node 1
 * coordinates. What it shares with Paxos Commit is in cohort_test.c. */
#include "lessons/commit/three_phase_commit.h"

#include "lessons/commit/cohort_testing.h"

static const struct protocol *const protocol = &three_phase_commit_protocol;

/* The coordinator dies in PRECOMMIT, and of the others only those nodes (bits) have heard of it. */
static void die_in_precommit(uint32_t reached)
{
    for (uint32_t node = 2; node <= group.member_count; node++)
        if ((reached >> node & 1) == 0)
            lose(THREE_PHASE_PREPARE_COMMIT, 1, node);
    lose(THREE_PHASE_READY_COMMIT, ANY, 1);
    ask(1, 1, "a");
    assert_int_equal(state_of(1), COHORT_PRECOMMIT);
    driver_crash(&group, 1);
    heal();
}

/* Skeen's condition: nobody commits while a member that is up is READY. */
static void commit_waits_for_every_precommit(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    stage.stalls[3] = COHORT_PRECOMMIT;
    ask(1, 1, "a");
    assert_all(COHORT_PRECOMMIT);
    stage.stalls[3] = COHORT_INIT;
    settle();
    assert_all(COHORT_COMMIT);
}

/* BHG, timeout actions: a coordinator in PRECOMMIT goes on without who has crashed, who learns it later. */
static void coordinator_commits_without_the_dead(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    lose(THREE_PHASE_PREPARE_COMMIT, 1, 3);
    ask(1, 1, "a");
    driver_crash(&group, 3);
    pass(200);
    assert_all(COHORT_COMMIT);
    restart(3);
    settle();
    assert_all(COHORT_COMMIT);
}

/* BHG, termination rules 3 and 4, for every set of survivors in PRECOMMIT; the dead comes to the same. */
static void survivors_commit_if_any_is_in_precommit(void **state)
{
    (void)state;
    for (uint32_t reached = 0; reached < 16; reached++) {
        begin(protocol, 5, 0);
        die_in_precommit(reached << 2);
        pass(800);
        assert_all(reached != 0 ? COHORT_COMMIT : COHORT_ABORT);
        restart(1);
        settle();
        assert_all(state_of(2));
    }
}

/* Skeen: the termination protocol is reentrant, so a single survivor decides. */
static void successors_follow_one_another(void **state)
{
    (void)state;
    begin(protocol, 5, 0);
    die_in_precommit(1 << 5);
    lose(THREE_PHASE_PREPARE_COMMIT, ANY, ANY);
    for (uint32_t node = 2; node <= 4; node++) {
        pass(400);
        assert_true(member(node)->leads);
        assert_int_equal(member(5)->standing.epoch, node - 1);
        driver_crash(&group, node);
    }
    pass(800);
    assert_all(COHORT_COMMIT);
}

static void one_has_heard(void)
{
    die_in_precommit(1 << 2);
    pass(LONG_MS);
}

static void timeouts_alone_split(void **state)
{
    (void)state;
    assert_needs(THREE_PHASE_TIMEOUT_TABLE, protocol, one_has_heard);
}

static void successor_dies_with_its_decision(void)
{
    die_in_precommit(1 << 2);
    lose(COHORT_GLOBAL_COMMIT, 2, 3);
    pass(600);
    driver_crash(&group, 2);
    pass(LONG_MS);
}

/* BHG, termination rule 4: PRECOMMIT for all comes first. */
static void successor_goes_through_precommit(void **state)
{
    (void)state;
    assert_needs(THREE_PHASE_SUCCESSOR_COMMITS_AT_ONCE, protocol, successor_dies_with_its_decision);
}

/* Node 2 finds all survivors READY, aborts, and dies before it has told. */
static void successor_aborts_and_dies(void)
{
    die_in_precommit(0);
    lose(COHORT_GLOBAL_ABORT, 2, 3);
    pass(600);
    assert_int_equal(state_of(2), COHORT_ABORT);
    driver_crash(&group, 2);
}

static void prepare_commit_comes_late(void)
{
    successor_aborts_and_dies();
    assert_int_equal(stage.last_lost[THREE_PHASE_PREPARE_COMMIT].to, 3);
    driver_receive(&group, stage.last_lost[THREE_PHASE_PREPARE_COMMIT]);
    pass(LONG_MS);
}

/* BHG, election: messages of a former coordinator are not obeyed. */
static void an_earlier_epoch_is_not_obeyed(void **state)
{
    (void)state;
    assert_needs(COHORT_EARLIER_EPOCH_OBEYED, protocol, prepare_commit_comes_late);
}

static void coordinator_comes_back_in_precommit(void)
{
    successor_aborts_and_dies();
    restart(1);
    pass(LONG_MS);
}

/* BHG, recovery: who has failed takes no part in termination. */
static void state_of_the_restarted_does_not_count(void **state)
{
    (void)state;
    assert_needs(THREE_PHASE_RESTARTED_SURVIVES, protocol, coordinator_comes_back_in_precommit);
}

/* BHG, total failure: any of those that are still down may have decided. */
static void after_total_failure_all_must_come_back(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    die_in_precommit(0);
    restart(2);
    restart(3);
    pass(LONG_MS);
    assert_all(COHORT_READY);
    assert_true(member(2)->blocked && member(3)->blocked);
    restart(1);
    settle();
    assert_all(COHORT_COMMIT);
}

static void power_fails(void)
{
    for (uint32_t node = 1; node <= 3; node++)
        driver_crash(&group, node);
    for (uint32_t node = 1; node <= 3; node++)
        restart(node);
    pass(LONG_MS);
}

static void no_precommit_reaches_a_disk(void)
{
    stage.stalls[1] = stage.stalls[2] = stage.stalls[3] = COHORT_PRECOMMIT;
    ask(1, 1, "a");
    pass(250);
    power_fails();
}

static void no_abort_reaches_a_disk(void)
{
    die_in_precommit(0);
    stage.stalls[2] = stage.stalls[3] = COHORT_ABORT;
    pass(600);
    power_fails();
}

/* Skeen: a site writes each state to its log before it says so. */
static void states_are_stored_before_they_are_told(void **state)
{
    (void)state;
    assert_needs(THREE_PHASE_SEND_BEFORE_PRECOMMIT_STORED, protocol, no_precommit_reaches_a_disk);
    assert_needs(THREE_PHASE_SEND_BEFORE_DECISION_STORED, protocol, no_abort_reaches_a_disk);
}

static void a_decision_is_told_until_it_is_acknowledged(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    driver_crash(&group, 3);
    ask(1, 1, "a");
    pass(1000);
    restart(3);
    pass(200);
    uint32_t told = stage.arrived[COHORT_GLOBAL_ABORT];
    pass(1000);
    assert_int_equal(stage.arrived[COHORT_GLOBAL_ABORT], told);
    ask(3, 1, "b");
    assert_all(COHORT_COMMIT);
}

/* BHG: it does not tolerate failures of communication. */
static void a_partition_splits_and_nothing_commits_afterwards(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    die_in_precommit(1 << 2);
    isolate(2);
    pass(LONG_MS);
    assert_true(is_split());
    heal();
    restart(1);
    pass(LONG_MS);
    ask(3, 1, "b");
    assert_non_null(strstr(driver_answer(&group, 3, 1)->text, "decided an earlier transaction differently"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commit_waits_for_every_precommit),
        cmocka_unit_test(coordinator_commits_without_the_dead),
        cmocka_unit_test(survivors_commit_if_any_is_in_precommit),
        cmocka_unit_test(successors_follow_one_another),
        cmocka_unit_test(timeouts_alone_split),
        cmocka_unit_test(successor_goes_through_precommit),
        cmocka_unit_test(an_earlier_epoch_is_not_obeyed),
        cmocka_unit_test(state_of_the_restarted_does_not_count),
        cmocka_unit_test(after_total_failure_all_must_come_back),
        cmocka_unit_test(states_are_stored_before_they_are_told),
        cmocka_unit_test(a_decision_is_told_until_it_is_acknowledged),
        cmocka_unit_test(a_partition_splits_and_nothing_commits_afterwards),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
