/* The runner's timers and its dispatch of effects. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "contract/runner.h"

static void arm(struct runner *runner, uint16_t name, int64_t at_ns)
{
    assert_true(runner_arm(runner, &(struct effect_arm){.name = name, .at_ns = at_ns}));
}

/* Fires all timers, and returns their names as the digits of a number. */
static uint32_t fire_all(struct runner *runner)
{
    uint32_t names = 0;
    while (runner_next_ns(runner) != INT64_MAX)
        names = 10 * names + runner_take_earliest(runner).timeout.name;
    return names;
}

static void equal_deadlines_fire_in_the_order_that_the_owner_chose(void **unused)
{
    (void)unused;
    static const uint32_t expected[] = {
        [TIMERS_KEEP_PLACE] = 1432, [TIMERS_MOVE_LAST] = 1234, [TIMERS_BY_ARMING] = 1342};
    for (enum timer_order order = TIMERS_KEEP_PLACE; order <= TIMERS_BY_ARMING; order++) {
        struct effect_arm list[4];
        struct runner runner = {.timers = {.order = order, .list = list, .capacity = 4}};
        for (uint16_t name = 1; name <= 4; name++)
            arm(&runner, name, 7);
        arm(&runner, 2, 7);
        assert_int_equal(fire_all(&runner), expected[order]);
    }
}

static void timers_are_moved_disarmed_and_postponed(void **unused)
{
    (void)unused;
    struct effect_arm list[3];
    struct runner runner = {.timers = {.list = list, .capacity = 3}};
    arm(&runner, 1, 10);
    arm(&runner, 2, 20);
    arm(&runner, 3, 30);
    assert_false(runner_arm(&runner, &(struct effect_arm){.name = 1, .key = 1, .at_ns = 5}));
    assert_int_equal(runner_next_ns(&runner), 10);
    arm(&runner, 1, 40);
    assert_int_equal(runner_next_ns(&runner), 20);
    arm(&runner, 2, EFFECT_DISARM);
    arm(&runner, 9, EFFECT_DISARM);
    assert_int_equal(runner_next_ns(&runner), 30);
    runner_postpone_overdue(&runner, 35);
    assert_int_equal(runner_next_ns(&runner), 35);
    runner_move_earliest(&runner, 50);
    assert_int_equal(fire_all(&runner), 13);
}

static bool count_until_a_note(void *owner, const struct effect *effect)
{
    ++*(uint32_t *)owner;
    return effect->kind != EFFECT_NOTE;
}

static void the_owner_sees_every_effect_until_it_stops(void **unused)
{
    (void)unused;
    struct effect list[4];
    struct effect_arm timer;
    struct runner runner = {.effects = {.list = list, .capacity = 4}, .timers = {.list = &timer, .capacity = 1}};
    effect_arm(&runner.effects, 0, 1, 0, 20);
    effect_again(&runner.effects);
    effect_note(&runner.effects, "stop", 0);
    effect_arm(&runner.effects, 0, 1, 0, 10);
    uint32_t seen = 0;
    assert_true(runner_dispatch(&runner, count_until_a_note, &seen));
    assert_int_equal(seen, 3);
    assert_true(runner.again);
    assert_int_equal(runner_next_ns(&runner), 20);

    list[0].arm.name = 2; /* a second timer, for which the list has no room */
    assert_false(runner_dispatch(&runner, count_until_a_note, &seen));
    runner_stop(&runner);
    assert_false(runner.again);
    assert_int_equal(runner_next_ns(&runner), INT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_deadlines_fire_in_the_order_that_the_owner_chose),
        cmocka_unit_test(timers_are_moved_disarmed_and_postponed),
        cmocka_unit_test(the_owner_sees_every_effect_until_it_stops),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
