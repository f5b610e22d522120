/* The tuple space: matching, waiting, and its limits. */
#include "lessons/shape/tuple_space.h"

#include "lessons/shape/shape_testing.h"

static void the_oldest_match_is_returned_and_outlasts_a_restart(void **state)
{
    (void)state;
    begin(&tuple_space_protocol, 3, "patience=0");
    answers(1, OUT, "a 1", "OK");
    answers(1, OUT, "12345678 abcdefgh", "OK");
    answers(1, OUT, "a 2", "OK");
    restart(2);
    answers(3, RD, "? abcdefgh", "12345678 abcdefgh");
    answers(3, IN, "a ?", "a 1");
    answers(3, IN, "a 1", "nil");
    expect_in(printed(2), "tuples=2");
    end();
}

static void a_waiter_outlasts_its_attempts_and_a_restart_of_the_space(void **state)
{
    (void)state;
    begin(&tuple_space_protocol, 3, "patience=100");
    answers(3, IN, "job ?", "");
    pass(3000);
    restart(2);
    pass(TICK_MS);
    answers(1, OUT, "job 7", "OK");
    assert_string_equal(group.answers[3], "job 7");
    end();
}

static void a_silent_waiter_takes_nothing(void **state)
{
    (void)state;
    begin(&tuple_space_protocol, 3, "");
    answers(3, IN, "job ?", "");
    restart(3);
    pass(3 * (int64_t)TICK_MS);
    answers(1, OUT, "job 7", "OK");
    assert_string_equal(printed(2), "tuples=1 waiters=0");
    end();
}

static void limits_are_named(void **state)
{
    (void)state;
    begin(&tuple_space_protocol, 1, "");
    fails(1, OUT, "123456789 x", "at most 8 bytes");
    fails(1, OUT, "job ?", "only a template");
    for (int i = 0; i < TUPLES_MAX; i++)
        answers(1, OUT, "job 7", "OK");
    fails(1, OUT, "job 7", "holds 32 tuples");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_oldest_match_is_returned_and_outlasts_a_restart),
        cmocka_unit_test(a_waiter_outlasts_its_attempts_and_a_restart_of_the_space),
        cmocka_unit_test(a_silent_waiter_takes_nothing),
        cmocka_unit_test(limits_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
