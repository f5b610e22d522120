/* PBFT: what a restart and `lockstep recover` get back from the log behind the checkpoint (pbft_logged.c). */
#include "lessons/pbft/pbft_cut_testing.h"

/* The last number that `lockstep recover` gets from member 4. Each number has one request of the same origin. */
static uint64_t recover_4(void)
{
    struct effect_deliver next = {0};
    restart(4);
    uint64_t count = pbft_executed(pbft_of(4));
    for (uint64_t cursor = 0; pbft_protocol.undelivered(pbft_of(4), &cursor, &next);)
        assert_int_equal(number_of_request(4, next.record), ++count);
    return count;
}

static void assert_4_recovers(uint64_t number)
{
    assert_int_equal(pbft_executed(pbft_of(4)), number);
    assert_int_equal(recover_4(), number);
}

static void what_was_executed_from_the_backlog_can_be_recovered(void **state)
{
    (void)state;
    let_4_hold_requests_to(69);
    end_fetch();
    assert_4_recovers(69);
}

static void also_if_the_disk_was_full_meanwhile(void **state)
{
    (void)state;
    let_4_fetch(8);
    pbft_of(4)->vote_from = 2; /* no vote tells its log the order */
    write_slowly(5);
    driver->lose = lose_requests_to_4;
    write_slowly(3);
    driver_member(driver, 4)->full = true;
    assert_true(driver_settle(driver));
    end_fetch();
    driver_member(driver, 4)->full = false;
    assert_true(driver_settle(driver));
    assert_4_recovers(21);
}

/* The group has acknowledged these writes, perhaps on the strength of this member's votes. */
static void a_backlog_that_is_not_executed_can_be_recovered(void **state)
{
    (void)state;
    let_4_fetch(8);
    write_slowly(69);
    assert_int_equal(recover_4(), 16 + 69);
}

static void later_requests_do_not_displace_those_that_were_voted_for(void **state)
{
    (void)state;
    let_4_fetch(8);
    write_slowly(3 * pbft_of(4)->known_each);
    assert_int_equal(recover_4(), 16 + PBFT_LOGGED_WINDOWS * 16);
}

static bool lose_all_but_requests_to_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->to == 4 && message->type != PBFT_REQUEST;
}

static void nor_those_whose_order_was_stored_after_them(void **state)
{
    (void)state;
    let_4_fetch(8);
    pbft_of(4)->vote_from = 2; /* no vote tells its log the order */
    write_slowly(5);
    driver->lose = lose_all_but_requests_to_4;
    write_at(2, 3 * pbft_of(4)->known_each);
    end_fetch();
    assert_4_recovers(21);
}

/* A group after a reconfiguration, which member 4 has missed. */
static void begin_successor_without_4(uint32_t level)
{
    begin();
    driver->level = level;
    for (uint32_t node = 1; node <= MEMBERS; node++) {
        driver_crash(driver, node);
        driver_member(driver, node)->spec.instance = 1;
    }
    driver_drop_all(driver);
    for (uint32_t node = 1; node <= 3; node++)
        driver_restart(driver, node, START_RESTARTED);
}

static uint64_t executed_by_3_after_a_restart_alone(void)
{
    driver_crash(driver, 1);
    driver_crash(driver, 2);
    restart(3);
    driver_advance(driver, NS_PER_S);
    assert_null(driver->failed);
    return chain_of(3).count;
}

static void a_restart_executes_what_was_committed_and_not_what_only_prepared(void **state)
{
    (void)state;
    begin_successor_without_4(LEVEL_SHARDS);
    write_at(2, 5);
    driver->lose = lose_commits_to_3;
    write_at(2, 1);
    assert_int_equal(pbft_of(3)->prepared_top, 6);
    assert_int_equal(executed_by_3_after_a_restart_alone(), 5);
}

static void commits_are_stored_only_from_their_level_on_and_until_all_have_begun(void **state)
{
    (void)state;
    begin_successor_without_4(LEVEL_SHARDS - 1);
    write_at(2, 5);
    assert_int_equal(executed_by_3_after_a_restart_alone(), 0);
    begin_successor_without_4(LEVEL_SHARDS);
    write_at(2, 5);
    driver_restart(driver, 4, START_RESTARTED);
    driver_advance(driver, NS_PER_S);
    driver_crash(driver, 4);
    write_at(2, 5);
    assert_int_equal(executed_by_3_after_a_restart_alone(), 5);
}

static void restarts_do_not_store_the_same_order_again(void **state)
{
    (void)state;
    begin_successor_without_4(LEVEL_SHARDS);
    write_at(2, 100);
    assert_int_equal(executed_by_3_after_a_restart_alone(), 100);
    uint64_t before = pbft_of(3)->last_position;
    assert_int_equal(executed_by_3_after_a_restart_alone(), 100);
    assert_int_equal(pbft_of(3)->last_position - before, 1); /* the STATE record of each start */
}

static void a_cut_while_the_order_is_executed_again_loses_none_of_it(void **state)
{
    (void)state;
    begin_successor_without_4(LEVEL_SHARDS);
    write_at(2, 100);
    assert_int_equal(executed_by_3_after_a_restart_alone(), 100);
    restart(3);
    cut(3);
    assert_in_range(driver_member(driver, 3)->checkpoint_index, 1, 99);
    assert_int_equal(executed_by_3_after_a_restart_alone(), 100);
}

static void a_view_changes_among_members_that_have_executed_their_logs_again(void **state)
{
    (void)state;
    begin_successor_without_4(LEVEL_SHARDS);
    write_at(2, 5);
    driver->lose = lose_commits_to_3;
    write_at(2, 1);
    assert_int_equal(executed_by_3_after_a_restart_alone(), 5);
    driver->lose = NULL;
    driver_restart(driver, 2, START_RESTARTED);
    driver_restart(driver, 4, START_RESTARTED);
    write_at(3, 1);
    driver_advance(driver, 10 * NS_PER_S);
    assert_int_equal(chain_of(4).count, 7);
    driver_restart(driver, 1, START_RESTARTED);
    driver_advance(driver, 5 * NS_PER_S);
    assert_all_have(7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_was_executed_from_the_backlog_can_be_recovered, set_up, tear_down),
        cmocka_unit_test_setup_teardown(also_if_the_disk_was_full_meanwhile, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_backlog_that_is_not_executed_can_be_recovered, set_up, tear_down),
        cmocka_unit_test_setup_teardown(later_requests_do_not_displace_those_that_were_voted_for, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nor_those_whose_order_was_stored_after_them, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_restart_executes_what_was_committed_and_not_what_only_prepared, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(commits_are_stored_only_from_their_level_on_and_until_all_have_begun, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(restarts_do_not_store_the_same_order_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_cut_while_the_order_is_executed_again_loses_none_of_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_view_changes_among_members_that_have_executed_their_logs_again, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
