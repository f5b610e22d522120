/* The bully election (Garcia-Molina 1982), and what it costs. */
#include "lessons/group/bully.h"

#include "lessons/group/group_testing.h"

static uint32_t all_sent(void)
{
    return sent[BULLY_ELECTION] + sent[BULLY_ANSWER] + sent[HIERARCHY_COORDINATOR] + sent[HIERARCHY_FENCED];
}

static void all_follow(uint32_t coordinator)
{
    for (uint32_t node = 1; node <= coordinator; node++)
        assert_int_equal(driver_member(&group, node)->orderer, coordinator);
    assert_null(group.failed);
}

static void the_highest_survivor_has_nobody_to_ask_and_sends_n_minus_2(void **state)
{
    (void)state;
    for (uint32_t n = 2; n <= 8; n++) {
        group_begin(&bully_protocol, n, NO_RULE);
        driver_crash(&group, n);
        suspects[n - 1][n] = true;
        group_run(TIMEOUT_MS / 2);
        all_follow(n - 1);
        assert_int_equal(all_sent(), n - 2);
    }
}

static void when_the_lowest_notices_each_asks_all_above_it(void **state)
{
    (void)state;
    for (uint32_t n = 3; n <= 8; n++) {
        group_begin(&bully_protocol, n, NO_RULE);
        driver_crash(&group, n);
        suspects[1][n] = true;
        group_run(TIMEOUT_MS + TIMEOUT_MS / 2);
        all_follow(n - 1);
        assert_int_equal(sent[BULLY_ANSWER], (n - 1) * (n - 2) / 2);
        assert_int_equal(all_sent(), n * n - n - 1);
    }
}

static void who_was_answered_begins_again_if_no_coordinator_comes_of_it(void **state)
{
    (void)state;
    group_begin(&bully_protocol, 3, NO_RULE);
    driver_crash(&group, 3);
    suspects[1][3] = true;
    group_run(TIMEOUT_MS / 2);
    assert_int_equal(sent[BULLY_ANSWER], 1);
    driver_crash(&group, 2);
    group_run(2 * TIMEOUT_MS);
    assert_int_equal(driver_member(&group, 1)->orderer, 0);
    group_run(TIMEOUT_MS);
    all_follow(1);
}

static void a_worker_that_restarts_is_told_without_a_new_epoch(void **state)
{
    (void)state;
    group_begin(&bully_protocol, 4, NO_RULE);
    const struct hierarchy *coordinator = driver_member(&group, 4)->self;
    uint64_t epoch = coordinator->stable.epoch;
    driver_crash(&group, 2);
    group_restart(2);
    group_run(1);
    all_follow(4);
    assert_int_equal(coordinator->stable.epoch, epoch);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_highest_survivor_has_nobody_to_ask_and_sends_n_minus_2),
        cmocka_unit_test(when_the_lowest_notices_each_asks_all_above_it),
        cmocka_unit_test(who_was_answered_begins_again_if_no_coordinator_comes_of_it),
        cmocka_unit_test(a_worker_that_restarts_is_told_without_a_new_epoch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
