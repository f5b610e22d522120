/* Paxos: members that forgot what they promised (paxos_recover.c). */
#include "protocol/consensus/paxos/paxos_testing.h"

static struct driver driver;

static struct paxos *member(uint32_t place)
{
    return replica_paxos(&driver, place);
}

/* With five, a majority of the others suffices: one more may be away for good. */
static void one_may_stay_silent(void **state)
{
    (void)state;
    replica_create(&driver, 5, 1, 0);
    replica_begin_with(&driver, 0);
    replica_update(&driver, 0, 3);
    driver_pump(&driver);
    replica_crash(&driver, 4);
    replica_wipe(&driver, 3);
    replica_start(&driver, 3, START_AMNESIAC);
    struct member_progress progress;
    assert_true(paxos_protocol.progress(member(3), 0, &progress));
    assert_true(progress.awaited);
    driver_run(&driver, 200);
    assert_false(member(3)->recovering);
    replica_crash(&driver, 0); /* it counts: three of five go on */
    driver_run(&driver, 1000);
    assert_true(replica_leader(&driver) > 0);
    driver_close(&driver);
}

/* Before the level at which lives are known, all others must answer. */
static void without_lives_all_must_answer(void **state)
{
    (void)state;
    replica_create(&driver, 5, 1, 0);
    driver.level = LEVEL_OLDEST;
    replica_begin_with(&driver, 0);
    replica_crash(&driver, 4);
    replica_wipe(&driver, 3);
    replica_start(&driver, 3, START_AMNESIAC);
    driver_run(&driver, 500);
    assert_true(member(3)->recovering);
    replica_start(&driver, 4, START_RESTARTED);
    driver_run(&driver, 500);
    assert_false(member(3)->recovering);
    driver_close(&driver);
}

/* Node 1 prepares a ballot and has the promise of node 5 alone, which then loses its disk. It is filled by node 2, and
 * accepts what that proposes, so that it is chosen. Were its old promise counted still, node 3's, which has accepted
 * nothing, would let node 1 choose another value in the same slot. */
static void promise_of_a_former_life_does_not_count(void **state)
{
    (void)state;
    for (uint32_t ablated = 0; ablated < 2; ablated++) {
        replica_create(&driver, 5, 1, ablated ? PAXOS_ABLATION_FORMER_LIFE : 0);
        replica_begin_with(&driver, 1);
        driver_run(&driver, 50);
        replica_forget_leader(&driver);
        struct paxos *first = member(0);
        replica_isolate(&driver, 1, true);
        replica_campaign(&driver, 0);
        while (first->role == PAXOS_PRE_CANDIDATE)
            driver_hop(&driver);
        replica_isolate(&driver, 1, false);
        replica_isolate(&driver, 0, true);
        driver.cut[0][4] = driver.cut[4][0] = false;
        driver_pump(&driver);
        assert_int_equal(first->role, PAXOS_CANDIDATE);
        assert_true(first->reported[4] == PAXOS_REPORTED_ALL);
        const struct paxos_prepare request = {
            .round = first->promised.round, .from = first->prepare_from, .nonce = first->incarnation};
        replica_isolate(&driver, 0, true);
        replica_isolate(&driver, 2, true);
        replica_wipe(&driver, 4);
        replica_start(&driver, 4, START_AMNESIAC);
        replica_isolate(&driver, 2, false); /* it answers, and then hears no more */
        replica_isolate(&driver, 0, true);
        while (member(4)->recovering) {
            driver_disarm(&driver.members[0], PAXOS_TIMER_ELECTION); /* it sleeps */
            driver_disarm(&driver.members[0], PAXOS_TIMER_HEARTBEAT);
            driver_run(&driver, 1);
        }
        replica_isolate(&driver, 2, true);
        replica_update(&driver, 1, 1);
        driver_pump(&driver);
        assert_int_equal(driver.members[1].index, 1);
        driver.cut[0][2] = driver.cut[2][0] = false;
        member(2)->leader = 0;
        replica_inject(&driver, 0, 2, driver.members[0].incarnation, PAXOS_PREPARE, &request);
        driver_pump(&driver);
        assert_int_equal(first->role, ablated ? PAXOS_LEADER : PAXOS_CANDIDATE);
        if (ablated) { /* and now it proposes something else there */
            replica_isolate(&driver, 0, false);
            replica_isolate(&driver, 1, true);
            replica_update(&driver, 0, 1);
            driver_run(&driver, 60);
        }
        assert_int_equal(replicas.violated, ablated);
        driver_close(&driver);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_may_stay_silent),
        cmocka_unit_test(without_lives_all_must_answer),
        cmocka_unit_test(promise_of_a_former_life_does_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
