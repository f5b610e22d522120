/* Histogram, usual and worst duration. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/durations.h"
#include "base/time.h"

static void a_bound_belongs_to_its_bucket(void **state)
{
    (void)state;
    struct durations durations = {0};
    durations_note(&durations, NS_PER_MS, 0);
    durations_note(&durations, NS_PER_MS + 1, 0);
    assert_int_equal(durations.sum_ns, 2 * NS_PER_MS + 1);
    durations_note(&durations, INT64_MAX, 0);
    assert_int_equal(durations.buckets[4], 1);
    assert_int_equal(durations.buckets[5], 1);
    assert_int_equal(durations.buckets[DURATIONS_BUCKETS - 1], 1);
}

static void usual_is_what_most_of_the_latest_took(void **state)
{
    (void)state;
    struct durations durations = {0};
    assert_int_equal(durations_usual_ns(&durations), 0);
    for (int i = 0; i < 100; i++)
        durations_note(&durations, 5, 0);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(durations_usual_ns(&durations), 5);
        durations_note(&durations, 900 + i, 0);
    }
    assert_int_equal(durations_usual_ns(&durations), 900);
}

static void the_worst_is_forgotten_within_a_minute(void **state)
{
    (void)state;
    struct durations durations = {0};
    durations_note(&durations, 900, 29 * NS_PER_S);
    durations_note(&durations, 5, 31 * NS_PER_S);
    assert_int_equal(durations_worst_ns(&durations, 59 * NS_PER_S), 900);
    assert_int_equal(durations_worst_ns(&durations, 60 * NS_PER_S), 5);
    assert_int_equal(durations_worst_ns(&durations, 90 * NS_PER_S), 0);
    durations_note(&durations, 1, 90 * NS_PER_S);
    assert_int_equal(durations_worst_ns(&durations, 90 * NS_PER_S), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bound_belongs_to_its_bucket),
        cmocka_unit_test(usual_is_what_most_of_the_latest_took),
        cmocka_unit_test(the_worst_is_forgotten_within_a_minute),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
