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
    assert_false(member(3)->common.recovering);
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
    assert_true(member(3)->common.recovering);
    replica_start(&driver, 4, START_RESTARTED);
    driver_run(&driver, 500);
    assert_false(member(3)->common.recovering);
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
        while (first->common.role == CONSENSUS_PRE_CANDIDATE)
            driver_hop(&driver);
        replica_isolate(&driver, 1, false);
        replica_isolate(&driver, 0, true);
        driver.cut[0][4] = driver.cut[4][0] = false;
        driver_pump(&driver);
        assert_int_equal(first->common.role, CONSENSUS_CANDIDATE);
        assert_true(first->reported[4] == PAXOS_REPORTED_ALL);
        const struct paxos_prepare request = {
            .round = first->promised.round, .from = first->prepare_from, .nonce = first->common.incarnation};
        replica_isolate(&driver, 0, true);
        replica_isolate(&driver, 2, true);
        replica_wipe(&driver, 4);
        replica_start(&driver, 4, START_AMNESIAC);
        replica_isolate(&driver, 2, false); /* it answers, and then hears no more */
        replica_isolate(&driver, 0, true);
        while (member(4)->common.recovering) {
            driver_disarm(&driver.members[0], CONSENSUS_TIMER_ELECTION); /* it sleeps */
            driver_disarm(&driver.members[0], CONSENSUS_TIMER_HEARTBEAT);
            driver_run(&driver, 1);
        }
        replica_isolate(&driver, 2, true);
        replica_update(&driver, 1, 1);
        driver_pump(&driver);
        assert_int_equal(driver.members[1].index, 1);
        driver.cut[0][2] = driver.cut[2][0] = false;
        member(2)->common.leader = 0;
        replica_inject(&driver, 0, 2, driver.members[0].incarnation, PAXOS_PREPARE, &request);
        driver_pump(&driver);
        assert_int_equal(first->common.role, ablated ? CONSENSUS_LEADER : CONSENSUS_CANDIDATE);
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

/* Node 3 is elected by nodes 4 and 5, and then cut off before anybody else hears of it. Node 5 loses its disk. */
static void elect_unheard(void)
{
    replica_create(&driver, 5, 1, 0);
    replica_begin_with(&driver, 0);
    driver_run(&driver, 30);
    uint64_t before = driver.members[3].last_position;
    replica_isolate(&driver, 0, true);
    replica_isolate(&driver, 1, true);
    replica_forget_leader(&driver);
    replica_campaign(&driver, 2);
    for (uint32_t hops = 0; replica_leader(&driver) != 2; hops++) {
        assert_true(hops < 8);
        for (uint32_t place = 2; place < 5; place++)
            replica_stored(&driver, place, driver.members[place].last_position);
        driver_hop(&driver);
    }
    driver_drop_all(&driver);
    replica_isolate(&driver, 0, false);
    replica_isolate(&driver, 1, false);
    replica_isolate(&driver, 2, true);
    replica_update(&driver, 2, 1);
    assert_int_equal(driver.members[3].last_position, before + 1); /* node 4's last write is its promise */
    replica_wipe(&driver, 4);
}

/* If node 5 were filled by the former leader, that one would now choose what node 3 overwrites. */
static void former_leader_goes_on(void)
{
    driver_run(&driver, 45);
    replica_update(&driver, 0, 2);
    driver_pump(&driver);
    replica_isolate(&driver, 2, false);
    driver_run(&driver, 1000); /* it fails here if two values are delivered at one index */
    assert_false(member(3)->common.recovering || member(4)->common.recovering);
    assert_false(member(3)->common.refill.doubts);
    assert_int_equal(driver.members[0].index, driver.members[2].index);
    assert_int_equal(replica_digest(&driver.members[0]), replica_digest(&driver.members[2]));
    driver_close(&driver);
}

/* Node 4 cannot read the write that held its promise. */
static void answer_of_one_that_doubts_does_not_count(void **state)
{
    (void)state;
    elect_unheard();
    driver.members[3].stored = driver.members[3].last_position - 1;
    replica_crash(&driver, 3);
    replica_start(&driver, 3, START_RESTARTED);
    member(3)->common.refill.doubts = true;
    member(3)->common.refill.doubts_until_ns = INT64_MAX;
    replica_start(&driver, 4, START_AMNESIAC);
    former_leader_goes_on();
}

/* Node 4 loses its disk too. In a cluster that began at level 1, both answer each other before they learn the level. */
static void answer_of_one_that_forgot_does_not_count_when_the_level_rises(void **state)
{
    (void)state;
    elect_unheard();
    replica_wipe(&driver, 3);
    driver.level = LEVEL_OLDEST;
    replica_start(&driver, 3, START_AMNESIAC);
    replica_start(&driver, 4, START_AMNESIAC);
    driver_pump(&driver);
    driver.level = LEVEL_NEWEST;
    former_leader_goes_on();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answer_of_one_that_doubts_does_not_count),
        cmocka_unit_test(answer_of_one_that_forgot_does_not_count_when_the_level_rises),
        cmocka_unit_test(one_may_stay_silent),
        cmocka_unit_test(without_lives_all_must_answer),
        cmocka_unit_test(promise_of_a_former_life_does_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
