/* Members that lose their disks one after the other, each given time to be filled, until one of them gets back a
 * checkpoint that it wrote itself in an earlier life. Test-only: raft_refilled_test.c and paxos_refilled_test.c are
 * this, with a subject each. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_REPLICA_REFILLED_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_REPLICA_REFILLED_H

#include "protocol/consensus/shared/replica_testing.h"

static const struct replica_subject *subject;
static uint32_t by_name; /* the ablation under which a part with the own name is the own one */
static struct driver driver;

static inline bool counts(uint32_t place)
{
    return !consensus_recovering(driver.members[place].self);
}

static inline void updates(uint32_t place, uint32_t times)
{
    for (uint32_t i = 0; i < times; i++) {
        replica_update(&driver, place, 2);
        driver_pump(&driver);
    }
}

/* The disk is lost; some time later the member counts again. */
static inline void replace_disk(uint32_t place)
{
    replica_wipe(&driver, place);
    replica_start(&driver, place, START_AMNESIAC);
    driver_run(&driver, 400);
    assert_true(counts(place));
}

/* Member 0, which has lost its disk before and led often since, wrote the checkpoint that the others hold; then it
 * loses its disk again and gets that checkpoint back. */
static inline void give_back(uint32_t ablations)
{
    replica_create_of(&driver, subject, 3, 1, ablations);
    replicas.tuning.log_entries_max = 32;
    replica_begin_with(&driver, 0);
    updates(0, 40);
    replace_disk(0);
    for (uint32_t i = 0; i < 6; i++)
        replica_elect(&driver, i % 2);
    replica_elect(&driver, 0);
    updates(0, 40);
    replace_disk(1);
    assert_int_equal(driver.members[1].origin, PART_ADOPTED);
    replica_elect(&driver, 1);
    replace_disk(0);
    const struct driver_member *back = &driver.members[0];
    assert_int_equal(back->origin, PART_ADOPTED);
    assert_int_equal(back->part.data[0], 1); /* the part begins with the node that wrote it: member 0 is node 1 */
    updates(1, 2);
}

static inline void crash_all(void)
{
    for (uint32_t i = 0; i < 3; i++)
        replica_crash(&driver, i);
}

/* After the failure of all, with another disk lost, the two that have theirs lead on. */
static inline void two_with_their_disks_lead(void)
{
    crash_all();
    replica_wipe(&driver, 2);
    replica_start(&driver, 2, START_AMNESIAC);
    replica_start(&driver, 0, START_RESTARTED);
    replica_start(&driver, 1, START_RESTARTED);
}

static void a_checkpoint_that_came_back_is_not_the_own_one(void **state)
{
    (void)state;
    give_back(0);
    uint64_t rank = replica_rank(driver.members[0].self);
    two_with_their_disks_lead();
    assert_true(counts(0) && counts(1));
    assert_int_equal(replica_rank(driver.members[0].self), rank);
    driver_run(&driver, 1500);
    assert_true(replica_leader(&driver) >= 0);
    assert_true(counts(2));
    driver_close(&driver);
}

/* What happened without the origin: nobody leads any more, though two of three disks are whole. */
static void by_its_name_it_would_be(void **state)
{
    (void)state;
    give_back(by_name);
    two_with_their_disks_lead();
    assert_false(counts(0));
    driver_run(&driver, 3000);
    assert_int_equal(replica_leader(&driver), -1);
    driver_close(&driver);
}

static void untold_it_is_found_out(void **state)
{
    (void)state;
    give_back(0);
    uint64_t rank = replica_rank(driver.members[0].self);
    driver.untold = true;
    two_with_their_disks_lead();
    assert_true(counts(0) && counts(1));
    assert_int_equal(replica_rank(driver.members[0].self), rank);
    driver_run(&driver, 1500);
    assert_true(replica_leader(&driver) >= 0);
    driver_close(&driver);
}

/* Such a build has started on them, several times, and found nobody who leads. The next build leads. */
static void what_was_taken_for_lost_is_found_again(void **state)
{
    (void)state;
    for (uint32_t starts = 1; starts < 4; starts++) {
        give_back(by_name);
        uint64_t rank = replica_rank(driver.members[0].self);
        for (uint32_t i = 0; i < starts; i++) {
            two_with_their_disks_lead();
            driver_run(&driver, 500);
            assert_int_equal(replica_leader(&driver), -1);
        }
        driver.untold = true;
        replicas.ablations = 0;
        two_with_their_disks_lead();
        assert_true(counts(0) && counts(1));
        assert_true(replica_rank(driver.members[0].self) >= rank);
        driver_run(&driver, 1500);
        assert_true(replica_leader(&driver) >= 0 && counts(2));
        /* That holds from then on, before and after the next checkpoint. */
        for (uint32_t i = 0; i < 3; i++) {
            crash_all();
            for (uint32_t place = 0; place < 3; place++) {
                replica_start(&driver, place, START_RESTARTED);
                assert_true(counts(place));
            }
            driver_run(&driver, 1500);
            updates((uint32_t)replica_leader(&driver), 10);
        }
        driver_close(&driver);
    }
}

static void a_group_of_two_fills_either_member_and_loses_nothing(void **state)
{
    (void)state;
    replica_create_of(&driver, subject, 2, 1, 0);
    replicas.tuning.log_entries_max = 32;
    replica_begin_with(&driver, 0);
    for (uint32_t round = 0; round < 4; round++) {
        uint32_t leader = (uint32_t)replica_leader(&driver), lost = round % 2 == 0 ? leader : 1 - leader;
        updates(leader, 21);
        replica_wipe(&driver, lost);
        driver_run(&driver, 1000);
        assert_int_equal(replica_leader(&driver), -1);
        replica_start(&driver, lost, START_AMNESIAC);
        driver_run(&driver, 1500);
        assert_true(counts(lost) && replica_leader(&driver) >= 0);
        assert_int_equal(replica_digest(&driver.members[0]), replica_digest(&driver.members[1]));
    }
    driver_close(&driver);
}

static void a_group_of_two_that_both_forgot_stays_silent(void **state)
{
    (void)state;
    replica_create_of(&driver, subject, 2, 1, 0);
    replica_begin_with(&driver, 0);
    updates(0, 3);
    for (uint32_t place = 0; place < 2; place++)
        replica_wipe(&driver, place);
    for (uint32_t place = 0; place < 2; place++)
        replica_start(&driver, place, START_AMNESIAC);
    driver_run(&driver, 3000);
    assert_int_equal(replica_leader(&driver), -1);
    assert_false(counts(0) || counts(1));
    driver_close(&driver);
}

static inline int refilled_main(const struct replica_subject *the_subject, uint32_t ablation)
{
    subject = the_subject;
    by_name = ablation;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_checkpoint_that_came_back_is_not_the_own_one),
        cmocka_unit_test(by_its_name_it_would_be),
        cmocka_unit_test(untold_it_is_found_out),
        cmocka_unit_test(what_was_taken_for_lost_is_found_again),
        cmocka_unit_test(a_group_of_two_fills_either_member_and_loses_nothing),
        cmocka_unit_test(a_group_of_two_that_both_forgot_stays_silent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

#endif
