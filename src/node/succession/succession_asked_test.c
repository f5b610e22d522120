/* The k that the operator has asked for, while the balancer lowers that of the roster. */
#include "node/succession/succession_testing.h"

#define VOTERS(k_of_plan, ...) (&(struct member_plan){.group = BENCH_GROUP, .k = k_of_plan, .stay = true, __VA_ARGS__})

static void change(const struct member_plan *plan, uint32_t k, uint32_t asked_k)
{
    struct roster roster;
    if (!node_plan(node_at(1), plan, COOKIE_OF_PLANS, why))
        fail_msg("%s", why);
    pass(3000);
    for (uint32_t id = 1; id <= 5; id++) {
        assert_true(node_roster(node_at(id), BENCH_GROUP, &roster));
        assert_int_equal(roster_list(&roster, SEAT_MEMBER, NULL), plan->member_count);
        assert_int_equal(roster.k, k);
        assert_int_equal(node_asked_k(node_at(id)), asked_k);
    }
}

static int take_a_vote_from_five(void **state)
{
    (void)state;
    prepare(5);
    found();
    change(VOTERS(1, MEMBERS(1, 2, 3, 4), .provisional = true), 1, 2);
    return 0;
}

static void it_outlasts_other_changes_checkpoints_and_restarts(void **state)
{
    (void)state;
    change(VOTERS(PLAN_K_KEPT, MEMBERS(1, 2, 3, 5)), 1, 2);
    change(VOTERS(1, MEMBERS(1, 2, 3), .provisional = true), 1, 2);
    uint64_t index = member_at(1)->state_index;
    add(1, 100);
    pass(1000);
    assert_true(member_at(1)->checkpoint_index > index);
    restart_all();
    assert_int_equal(node_asked_k(node_at(1)), 2);
    change(VOTERS(2, MEMBERS(1, 2, 3, 4, 5), .provisional = true), 2, 2);
    change(VOTERS(1, MEMBERS(1, 2, 3)), 1, 1);
}

static void the_operator_may_accept_the_lower_k(void **state)
{
    (void)state;
    change(VOTERS(1, MEMBERS(1, 2, 3, 4)), 1, 1);
}

static void a_restoration_that_is_ordered_just_after_that_is_refused(void **state)
{
    (void)state;
    assert_true(node_plan(node_at(1), VOTERS(1, MEMBERS(1, 2, 3, 4)), COOKIE_OF_PLANS, why));
    assert_true(node_plan(node_at(1), VOTERS(2, MEMBERS(1, 2, 3, 4, 5), .provisional = true), COOKIE_OF_PLANS, why));
    pass(3000);
    assert_int_equal(node_asked_k(node_at(1)), 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, take_a_vote_from_five, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(it_outlasts_other_changes_checkpoints_and_restarts),
        TEST(the_operator_may_accept_the_lower_k),
        TEST(a_restoration_that_is_ordered_just_after_that_is_refused),
    };
    protocol_name = "raft";
    return cmocka_run_group_tests(tests, NULL, NULL);
}
