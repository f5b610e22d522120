/* Active replication: one order of operations, each executed once. */
#include "lessons/replica/copies/active_replication.h"

#include "lessons/replica/copies/copies_testing.h"

static void operations_that_do_not_commute_give_one_result(void **state)
{
    (void)state;
    begin(&active_replication_protocol, 3, "");
    group.driver.cut[1][2] = true;
    expect(2, ADD, "x 100", "OK");
    expect(3, MULTIPLY, "x x 2", "");
    pass(TICK_MS);
    assert_string_equal(group.answers[3], "OK");
    for (uint32_t node = 1; node <= 3; node++)
        expect(node, GET, "x", "200");
    end();
}

static void a_repeated_request_gets_one_number_across_a_restart_of_the_sequencer(void **state)
{
    (void)state;
    begin(&active_replication_protocol, 3, "");
    group.driver.cut[0][1] = true;
    expect(2, ADD, "x 1", "");
    pass(2 * TICK_MS);
    restart(1);
    isolate(0);
    pass(2 * TICK_MS);
    assert_string_equal(group.answers[2], "OK");
    expect(3, GET, "x", "1");
    end();
}

static void without_the_sequencer_members_only_read(void **state)
{
    (void)state;
    begin(&active_replication_protocol, 3, "");
    expect(2, SET, "x a", "OK");
    isolate(1);
    expect(2, SET, "x b", "");
    pass(GIVE_UP_MS);
    expect_in(group.answers[2], "INDETERMINATE");
    expect(2, GET, "x", "a");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(operations_that_do_not_commute_give_one_result),
        cmocka_unit_test(a_repeated_request_gets_one_number_across_a_restart_of_the_sequencer),
        cmocka_unit_test(without_the_sequencer_members_only_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
