/* Paxos' checkpoints: who needs what is gone adopts one, and keeps what it accepted above it. */
#include "protocol/consensus/paxos/paxos_testing.h"

static struct driver driver;

static struct paxos *member(uint32_t place)
{
    return replica_paxos(&driver, place);
}

/* Lets the leader take a checkpoint while member 2 gets nothing, so that what it needs is gone. */
static void leave_member_2_behind(uint32_t updates)
{
    replica_create(&driver, 3, 1, 0);
    replicas.tuning.log_entries_max = 40;
    replica_begin_with(&driver, 0);
    driver_run(&driver, 50);
    replica_isolate(&driver, 2, true);
    for (uint32_t i = 0; i < updates; i++) {
        replica_update(&driver, 0, 1);
        driver_pump(&driver);
    }
    assert_int_equal(member(0)->checkpoint_slot, 20);
    assert_true(member(0)->window.head > 1);
    replica_isolate(&driver, 2, false);
}

/* Who needs what is gone adopts a checkpoint. */
static void a_laggard_adopts_a_checkpoint(void **state)
{
    (void)state;
    leave_member_2_behind(25);
    driver_run(&driver, 300);
    assert_int_equal(driver.members[2].index, 25);
    assert_true(driver.members[2].has_checkpoint);
    assert_int_equal(replica_digest(&driver.members[2]), replica_digest(&driver.members[0]));
    driver_close(&driver);
}

/* It holds an acceptance above the checkpoint, which it must not lose. With the third member gone for good the leader
 * cannot even choose what lies between without it. */
static void an_acceptance_above_the_checkpoint_is_kept(void **state)
{
    (void)state;
    leave_member_2_behind(25);
    replica_crash(&driver, 1);
    replica_update(&driver, 0, 1); /* slot 26 reaches it, and nothing before */
    driver_pump(&driver);
    assert_int_equal(member(2)->window.top, 26);
    assert_int_equal(member(2)->commit, 0);
    uint64_t kept = paxos_window_at(&member(2)->window, 26)->position;
    driver_run(&driver, 300);
    assert_int_equal(member(0)->checkpoint_slot, 20);
    assert_int_equal(driver.members[2].checkpoint_index, 20);
    assert_true(driver.members[2].keep_from <= kept);
    assert_int_equal(driver.members[2].index, 26);
    assert_int_equal(replica_digest(&driver.members[2]), replica_digest(&driver.members[0]));
    replica_crash(&driver, 2);
    replica_start(&driver, 2, START_RESTARTED);
    assert_false(member(2)->common.recovering);
    assert_int_equal(paxos_window_at(&member(2)->window, 26)->position, kept);
    driver_close(&driver);
}

/* A member may say that it cannot adopt a checkpoint while it holds this slot: the leader takes one that covers it. */
static void the_leader_covers_what_somebody_holds(void **state)
{
    (void)state;
    leave_member_2_behind(25);
    replica_isolate(&driver, 2, true);
    const struct paxos_accepted held = {.round = member(0)->promised.round, .held = 24, .voter = 1};
    replica_inject(&driver, 2, 0, driver.members[2].incarnation, PAXOS_ACCEPTED, &held);
    driver_run(&driver, 100);
    assert_true(member(0)->checkpoint_slot >= 24);
    driver_close(&driver);
}

static void an_adopted_part_that_is_malformed_leaves_only_its_slot(void **state)
{
    (void)state;
    leave_member_2_behind(25);
    driver.members[2].auto_store = false;
    driver_run(&driver, 300);
    assert_true(member(2)->common.checkpoints.adopting);
    const struct event_state adopted = {.kind = STATE_ADOPTED, .index = 20, .part = span_string("junk")};
    replica_step(&driver, 2, (struct event){.kind = EVENT_STATE, .state = adopted});
    assert_true(member(2)->applied == 20 && member(2)->applied_index == 20);
    driver_close(&driver);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_laggard_adopts_a_checkpoint),
        cmocka_unit_test(an_acceptance_above_the_checkpoint_is_kept),
        cmocka_unit_test(the_leader_covers_what_somebody_holds),
        cmocka_unit_test(an_adopted_part_that_is_malformed_leaves_only_its_slot),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
