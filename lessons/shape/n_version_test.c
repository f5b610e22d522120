/* The versions: which of them are right, and where. The voter's check() knows the true day. */
#include "lessons/shape/n_version.h"

#include "lessons/shape/shape_testing.h"

static uint32_t count_disagreements(const char *settings, int first, int last)
{
    uint32_t count = 0;
    char year[12];
    begin(&n_version_protocol, 3, settings);
    for (int number = first; number <= last; number++) {
        snprintf(year, sizeof year, "%d", number);
        count += strncmp(ask(1, SHAPE_OP_WEEKDAY, year), "DISAGREE", 8) == 0;
    }
    end();
    return count;
}

static void a_and_b_are_right_through_a_whole_cycle(void **state)
{
    (void)state;
    assert_int_equal(count_disagreements("versions=ab", 1, 401), 0);
}

static void c_is_right_from_1901_to_2100(void **state)
{
    (void)state;
    assert_int_equal(count_disagreements("versions=ac", 1901, 2100), 0);
    assert_int_equal(count_disagreements("versions=ac", 1900, 1900), 1);
    assert_int_equal(count_disagreements("versions=ac", 2101, 2110), 10);
}

static void a_majority_is_of_all_replicas(void **state)
{
    (void)state;
    begin(&n_version_protocol, 4, "");
    isolate(2);
    answers(1, WEEKDAY, "2024", "Monday");
    answers(1, WEEKDAY, "2101", "");
    isolate(0);
    pass(TICK_MS);
    assert_string_equal(group.answers[1], "Saturday");
    fails(1, WEEKDAY, "0", "from 1 to 9999");
    fails(2, WEEKDAY, "1", "ask the voter");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_and_b_are_right_through_a_whole_cycle),
        cmocka_unit_test(c_is_right_from_1901_to_2100),
        cmocka_unit_test(a_majority_is_of_all_replicas),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
