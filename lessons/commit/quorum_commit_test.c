/* Commit by quorum, by Skeen 1982 and by Keidar and Dolev 1998. Node 1 coordinates. */
#include "lessons/commit/quorum_commit.h"

#include "lessons/commit/cohort_testing.h"

static const struct protocol *const protocol = &quorum_commit_protocol;
static const char *const rules[] = {"rule=skeen", "rule=enhanced"};

static void go_by(const char *rule)
{
    for (uint32_t node = 1; node <= group.member_count; node++)
        driver_member(&group, node)->spec.settings = rule;
}

/* For every set that PREPARE_COMMIT has reached, and every partition: the majority decides, and all end alike. */
static void a_majority_decides_and_a_minority_follows(void **state)
{
    (void)state;
    for (uint32_t run = 0; run < 2 * 4 * 3; run++) {
        uint32_t reached = run / 2 % 4, alone = 1 + run / 8;
        begin(protocol, 3, 0);
        go_by(rules[run % 2]);
        for (uint32_t node = 2; node <= 3; node++)
            if ((reached >> (node - 2) & 1) == 0)
                lose(QUORUM_PREPARE_COMMIT, 1, node);
        lose(QUORUM_READY_COMMIT, ANY, 1);
        ask(1, 1, "a");
        heal();
        isolate(alone);
        pass(LONG_MS);
        for (uint32_t node = 1; node <= 3; node++)
            assert_int_equal(cohort_is_decided(member(node)), node != alone);
        heal();
        pass(LONG_MS);
        assert_all(alone == 1 && reached == 0 ? COHORT_ABORT : COHORT_COMMIT);
    }
}

static void the_coordinator_is_cut_off(void)
{
    lose(QUORUM_PREPARE_COMMIT, 1, ANY);
    lose(COHORT_GLOBAL_COMMIT, 1, ANY);
    ask(1, 1, "a");
    isolate(1);
    pass(LONG_MS);
}

static void it_comes_back(void)
{
    the_coordinator_is_cut_off();
    heal();
    pass(LONG_MS);
}

static void quorums_must_meet(void **state)
{
    (void)state;
    assert_needs(QUORUM_TOO_SMALL, protocol, it_comes_back);
}

/* Node 2 aborts and dies. Then node 3 gets the first PREPARE_COMMIT, and meets node 1. */
static void prepare_commit_comes_late(void)
{
    go_by("rule=enhanced");
    lose(COHORT_GLOBAL_ABORT, 2, 3);
    lose(COHORT_STATE, 2, 3);
    the_coordinator_is_cut_off();
    assert_int_equal(state_of(2), COHORT_ABORT);
    stage.told_abort = true; /* its client could have heard it */
    driver_crash(&group, 2);
    assert_int_equal(stage.last_lost[QUORUM_PREPARE_COMMIT].to, 3);
    heal();
    driver_receive(&group, stage.last_lost[QUORUM_PREPARE_COMMIT]);
    pass(LONG_MS);
}

static void an_earlier_epoch_is_not_obeyed(void **state)
{
    (void)state;
    assert_needs(COHORT_EARLIER_EPOCH_OBEYED, protocol, prepare_commit_comes_late);
}

/* Keidar and Dolev's example. Sides and their epochs outlast a restart. */
static void only_the_enhanced_rule_lets_every_majority_finish(void **state)
{
    (void)state;
    for (int enhanced = 0; enhanced < 2; enhanced++) {
        begin(protocol, 3, 0);
        go_by(rules[enhanced]);
        lose(QUORUM_PREPARE_ABORT, 2, 3);
        lose(QUORUM_PREPARE_COMMIT, 1, ANY);
        ask(1, 1, "a");
        isolate(1);
        while (state_of(2) != COHORT_PREABORT)
            pass(50);
        driver_crash(&group, 3);
        restart(1);
        restart(2);
        heal();
        pass(LONG_MS);
        assert_null(group.failed);
        assert_int_equal(state_of(1), enhanced ? COHORT_ABORT : COHORT_PRECOMMIT);
        assert_int_equal(state_of(2), enhanced ? COHORT_ABORT : COHORT_PREABORT);
    }
}

static void a_blocked_member_does_not_fill_its_log(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    go_by("rule=enhanced");
    the_coordinator_is_cut_off();
    uint64_t written = member(1)->log.written;
    pass(LONG_MS);
    assert_true(member(1)->blocked);
    assert_int_equal(member(1)->log.written, written);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_majority_decides_and_a_minority_follows),
        cmocka_unit_test(quorums_must_meet),
        cmocka_unit_test(an_earlier_epoch_is_not_obeyed),
        cmocka_unit_test(only_the_enhanced_rule_lets_every_majority_finish),
        cmocka_unit_test(a_blocked_member_does_not_fill_its_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
