/* Membership by a server, which is node 1, and rebuilding by the last to fail (Skeen 1985). In what a member has seen,
 * "+" marks who comes into a view without a past. */
#include "lessons/group/membership_server.h"

#include "lessons/group/group_testing.h"

static const struct membership *member(uint32_t node)
{
    return driver_member(&group, node)->self;
}

static void crash(uint32_t node)
{
    group_crash(node);
    group_run(TIMEOUT_MS / 2);
}

static void restart(uint32_t node)
{
    group_restart(node);
    group_run(2 * TIMEOUT_MS);
}

static void goodbye_and_join_are_points_in_the_stream(void **state)
{
    (void)state;
    group_begin(&membership_server_protocol, 4, NO_RULE);
    group_ask(2, OP_ANY, "a");
    group_ask(3, MEMBERSHIP_OP_LEAVE, "-");
    group_ask(4, OP_ANY, "b");
    group_ask(3, OP_ANY, "x");
    assert_non_null(strstr(driver_member(&group, 3)->refusal, "has left"));
    group_ask(3, MEMBERSHIP_OP_JOIN, "!"); /* given back until it is inside */
    group_ask(2, OP_ANY, "c");
    assert_string_equal(seen[2], "a-<2,4>b<2,3+,4>c");
    assert_string_equal(seen[4], seen[2]);
    assert_string_equal(seen[3], "a-<2,3+,4>c");
    group_mark();
}

static void who_was_wrongly_suspected_gets_all_up_to_its_leave_and_loses_no_post(void **state)
{
    (void)state;
    group_begin(&membership_server_protocol, 3, NO_RULE);
    group_cut(3, true);
    group_ask(2, OP_ANY, "a");
    group_ask(3, OP_ANY, "c");
    suspects[1][3] = true;
    group_run(TIMEOUT_MS);
    group_ask(2, OP_ANY, "b");
    group_cut(3, false);
    suspects[1][3] = false;
    group_run(2 * TIMEOUT_MS);
    assert_string_equal(seen[2], "a<2>b<2,3+>c");
    assert_string_equal(seen[3], "a<2,3+>c");
    group_mark();
}

static void a_restart_that_nobody_noticed_is_a_leave_and_a_join(void **state)
{
    (void)state;
    group_begin(&membership_server_protocol, 3, NO_RULE);
    driver_crash(&group, 3);
    restart(3);
    assert_string_equal(seen[3], "<2,3+>");
    assert_int_equal(member(2)->view.lives[2], driver_member(&group, 3)->incarnation);
    group_mark();
}

static void without_the_server_nothing_happens(void **state)
{
    (void)state;
    group_begin(&membership_server_protocol, 4, NO_RULE);
    group_ask(1, OP_ANY, "x");
    assert_non_null(strstr(driver_member(&group, 1)->refusal, "group server"));
    crash(1);
    crash(4);
    group_ask(2, OP_ANY, "a");
    assert_int_equal(driver_member(&group, 2)->again_count, 1);
    restart(1); /* node 4 may know more */
    assert_string_equal(seen[2], "");
    restart(4);
    assert_string_equal(seen[2], "<2+,3+,4+>");
    group_mark();
}

/* 2, 3 and 4 fail in this order, then the server. */
static void fail_one_by_one(int rule)
{
    group_begin(&membership_server_protocol, 4, rule);
    for (uint32_t node = 2; node <= 4; node++)
        crash(node);
    crash(1);
    group_mark();
    restart(1);
}

/* Skeen: those that have recovered go on when they include all that none of them saw fail. */
static void nobody_goes_on_before_the_last_to_fail_is_back(void **state)
{
    (void)state;
    fail_one_by_one(NO_RULE);
    restart(2);
    restart(3);
    assert_false(member(1)->rebuilt);
    assert_string_equal(seen[2], "");
    restart(4);
    assert_string_equal(seen[2], "<2+,3+,4+>");
    assert_int_equal(member(2)->view.number, 4);
    group_mark();
}

static void the_last_to_fail_needs_nobody_else(void **state)
{
    (void)state;
    fail_one_by_one(NO_RULE);
    restart(4);
    assert_string_equal(seen[4], "<4+>");
    assert_int_equal(member(4)->view.number, 4);
    group_mark();
}

static void a_server_that_does_not_wait_makes_a_second_view_of_one_number(void **state)
{
    (void)state;
    fail_one_by_one(MEMBERSHIP_REBUILD_AT_ONCE);
    restart(2);
    assert_string_equal(seen[2], "<2+>");
    assert_int_equal(member(2)->view.number, 2); /* which was that of 3 and 4 */
}

static void a_lost_disk_breaks_the_trail(void **state)
{
    (void)state;
    fail_one_by_one(NO_RULE);
    driver_lose_disk(&group, 4);
    restart(3);
    restart(4);
    assert_string_equal(seen[3], "<3+,4+>");
    assert_int_equal(member(3)->view.number, 3); /* which was that of 4 alone */
}

/* Else 2 and 3 would each have been the last to fail, and neither known of the other. */
static void the_last_member_hands_the_group_over(void **state)
{
    (void)state;
    for (int stays = 0; stays < 2; stays++) {
        group_begin(&membership_server_protocol, 3, stays ? NO_RULE : MEMBERSHIP_NOBODY_STAYS);
        crash(3);
        group_ask(2, MEMBERSHIP_OP_LEAVE, "-");
        restart(3);
        assert_string_equal(seen[3], stays ? "<2,3+><3>" : "<3+>");
        uint64_t installed = member(3)->view.number;
        crash(1);
        crash(3);
        crash(2);
        restart(1);
        restart(2);
        assert_int_equal(member(2)->inside, !stays);
        assert_true(stays || member(2)->view.number == installed);
    }
}

static void a_newcomer_waits_until_an_old_member_has_stored_its_view(void **state)
{
    (void)state;
    group_begin(&membership_server_protocol, 3, NO_RULE);
    crash(3);
    group_cut(2, true);
    restart(3);
    assert_int_equal(member(3)->stable.view, 1);
    driver_crash(&group, 2);
    group_cut(2, false);
    restart(2); /* it stores the view of its former life, and is in the next */
    assert_string_equal(seen[3], "<2,3+><2+,3>");
    assert_string_equal(seen[2], "<2><2+,3>");
    group_mark();
}

static void reports_of_views_that_cannot_be_are_dropped(void **state)
{
    (void)state;
    static const struct membership_report reports[] = {{9, 0, 0}, {9, 3, 0}, {9, 2 | 64, 0}, {UINT64_MAX, 2, 0}};
    fail_one_by_one(NO_RULE);
    for (size_t i = 0; i < sizeof reports / sizeof reports[0]; i++) {
        const struct event_message message = {.from.node = 2, .incarnation = 1, .body = &reports[i]};
        driver_event(&group, 1, (struct event){.kind = EVENT_MESSAGE, .message = message});
    }
    assert_int_equal(member(1)->view.number, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(goodbye_and_join_are_points_in_the_stream),
        cmocka_unit_test(who_was_wrongly_suspected_gets_all_up_to_its_leave_and_loses_no_post),
        cmocka_unit_test(a_restart_that_nobody_noticed_is_a_leave_and_a_join),
        cmocka_unit_test(without_the_server_nothing_happens),
        cmocka_unit_test(nobody_goes_on_before_the_last_to_fail_is_back),
        cmocka_unit_test(the_last_to_fail_needs_nobody_else),
        cmocka_unit_test(a_server_that_does_not_wait_makes_a_second_view_of_one_number),
        cmocka_unit_test(a_lost_disk_breaks_the_trail),
        cmocka_unit_test(the_last_member_hands_the_group_over),
        cmocka_unit_test(a_newcomer_waits_until_an_old_member_has_stored_its_view),
        cmocka_unit_test(reports_of_views_that_cannot_be_are_dropped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
