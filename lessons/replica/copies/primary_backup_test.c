/* Primary-backup: what a write waits for, and how a primary is replaced. */
#include "lessons/replica/copies/primary_backup.h"

#include "lessons/replica/copies/copies_testing.h"

static void a_silent_backup_leaves_the_view_by_a_new_epoch_and_comes_back(void **state)
{
    (void)state;
    begin(&primary_backup_protocol, 3, "");
    isolate(3);
    expect(2, SET, "x a", "");
    pass(4 * TICK_MS);
    assert_string_equal(group.answers[2], "OK");
    expect_in(state_of(1), "role=primary epoch=3 view=[1,2]");
    expect(3, GET, "x", "nil");
    isolate(0);
    pass(2 * TICK_MS);
    expect(3, GET, "x", "a");
    expect_in(state_of(1), "view=[1,2,3]");
    end();
}

static void a_primary_without_a_majority_completes_nothing(void **state)
{
    (void)state;
    begin(&primary_backup_protocol, 3, "");
    isolate(1);
    expect(1, SET, "x a", "");
    pass(GIVE_UP_MS);
    expect_in(group.answers[1], "INDETERMINATE");
    expect(2, SET, "x b", "");
    pass(6 * TICK_MS);
    assert_string_equal(group.answers[2], "OK");
    isolate(0);
    pass(4 * TICK_MS);
    restart(1);
    expect(1, GET, "x", "b");
    end();
}

static void a_member_that_lacks_an_acknowledged_write_does_not_become_primary(void **state)
{
    (void)state;
    begin(&primary_backup_protocol, 3, "");
    isolate(3);
    expect(1, SET, "x a", "");
    pass(4 * TICK_MS);
    assert_string_equal(group.answers[1], "OK");
    isolate(1);
    expect(3, SET, "y b", "");
    pass(GIVE_UP_MS); /* its first try teaches it the present epoch */
    expect(3, SET, "y b", "");
    pass(6 * TICK_MS);
    assert_string_equal(group.answers[3], "OK");
    expect_in(state_of(2), "role=primary");
    expect(3, GET, "x", "a");
    end();
}

static void only_yes_and_no_are_settings(void **state)
{
    (void)state;
    char why[64];
    struct text text = text_begin(why, sizeof why);
    assert_false(primary_backup_protocol.check_settings(&(struct group_spec){.settings = "blocking=1"}, &text));
    assert_string_equal(why, "blocking must be yes or no");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_backup_leaves_the_view_by_a_new_epoch_and_comes_back),
        cmocka_unit_test(a_primary_without_a_majority_completes_nothing),
        cmocka_unit_test(a_member_that_lacks_an_acknowledged_write_does_not_become_primary),
        cmocka_unit_test(only_yes_and_no_are_settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
