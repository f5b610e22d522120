/* Election on a ring (Chang and Roberts 1979), and what it costs. */
#include "lessons/group/ring_election.h"

#include "lessons/group/group_testing.h"

static void elected(uint32_t highest, uint32_t elections)
{
    group_run(TIMEOUT_MS / 2);
    for (uint32_t node = 1; node <= highest; node++)
        assert_int_equal(driver_member(&group, node)->orderer, highest);
    assert_int_equal(sent[RING_ELECTION], elections);
    assert_int_equal(sent[RING_ELECTED], highest);
    assert_null(group.failed);
}

static void the_highest_goes_round_twice(void **state)
{
    (void)state;
    for (uint32_t n = 2; n <= 8; n++) {
        group_begin(&ring_election_protocol, n, NO_RULE);
        driver_crash(&group, n);
        group_restart(n);
        elected(n, n);
    }
}

static void the_lowest_is_replaced_at_each_step_which_makes_3n_minus_1(void **state)
{
    (void)state;
    for (uint32_t n = 2; n <= 8; n++) {
        group_begin(&ring_election_protocol, n, NO_RULE);
        driver_crash(&group, 1);
        group_restart(1);
        elected(n, 2 * n - 1);
    }
}

/* The paper's best case: on a ring in ascending order each lower candidate is swallowed by its neighbour. */
static void when_all_begin_at_once_only_the_highest_gets_on(void **state)
{
    (void)state;
    for (uint32_t n = 2; n <= 7; n++) {
        group_begin(&ring_election_protocol, n + 1, NO_RULE);
        group_crash(n + 1);
        for (uint32_t node = 1; node <= n; node++)
            driver_turn(&group, node, 0);
        elected(n, 2 * n - 1);
    }
}

static void a_candidate_that_has_crashed_does_not_circle(void **state)
{
    (void)state;
    group_begin(&ring_election_protocol, 4, NO_RULE);
    driver_crash(&group, 4);
    group_restart(4);
    group_crash(4);
    group_run(3 * TIMEOUT_MS);
    for (uint32_t node = 1; node <= 3; node++)
        assert_int_equal(driver_member(&group, node)->orderer, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_highest_goes_round_twice),
        cmocka_unit_test(the_lowest_is_replaced_at_each_step_which_makes_3n_minus_1),
        cmocka_unit_test(when_all_begin_at_once_only_the_highest_gets_on),
        cmocka_unit_test(a_candidate_that_has_crashed_does_not_circle),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
