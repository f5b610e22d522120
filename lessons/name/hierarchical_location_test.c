/* The hierarchical location service, by hand. Node 2 has the leaves 4 and 5, and node 3 has 6 and 7. */
#include "lessons/name/hierarchical_location.h"

#include "lessons/name/naming_testing.h"

static void an_insert_and_a_delete_stop_at_the_joining_node(void **state)
{
    (void)state;
    begin(&hierarchical_location_protocol, 7, "");
    isolate(1);
    answers(5, COPY, "a", "OK");
    expect_in(printed(2), "a=P4+P5");
    answers(4, MOVE, "a 5", "OK");
    answers(5, DROP, "a", "OK");
    expect_in(printed(2), "a=P5 ");
    answers(4, LOCATE, "a", ":5");
    fails(5, MOVE, "a 2", "inner node");
    fails(2, COPY, "a", "inner node");
    end();
}

static void the_old_address_stays_until_the_root_knows_the_new_one(void **state)
{
    (void)state;
    begin(&hierarchical_location_protocol, 7, "");
    isolate(1);
    answers(4, MOVE, "a 7", "");
    answers(5, LOCATE, "a", ":4");
    answers(6, LOCATE, "a", ":7");
    restart(3);
    isolate(0);
    pass(2 * TICK_MS);
    assert_string_equal(group.answers[4], "OK");
    expect_in(printed(1), "a=P3 ");
    expect_in(printed(2), "a=none");
    end();
}

static void a_late_delete_is_ignored(void **state)
{
    (void)state;
    for (uint32_t broken = 0; broken < 2; broken++) {
        begin(&hierarchical_location_protocol, 3, "");
        driver_member(&group.driver, 1)->spec.ablations = broken * ABLATION_PROTOCOL_FIRST << HLS_UNNUMBERED;
        answers(2, MOVE, "a 3", "OK");
        answers(3, MOVE, "a 2", "OK");
        arrives(1, 2, "DELETE", &(struct locating_message){.version = 1});
        answers(3, LOCATE, "a", broken ? "nil" : ":2");
        if (broken) {
            expect_in(group.driver.failed, "HLS-2");
            group.driver.failed = NULL;
        }
        end();
    }
}

static void each_part_of_the_root_has_its_own_entities(void **state)
{
    (void)state;
    begin(&hierarchical_location_protocol, 8, "roots=2");
    answers(5, MOVE, "b 8", "OK");
    expect_in(printed(1), "a=P3 b=none");
    expect_in(printed(2), "a=none b=P4");
    answers(1, LOCATE, "b", ":8");
    fails(5, MOVE, "a 4", "inner node");
    isolate(1);
    answers(6, LOCATE, "b", ":8");
    answers(7, LOCATE, "a", "");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_insert_and_a_delete_stop_at_the_joining_node),
        cmocka_unit_test(the_old_address_stays_until_the_root_knows_the_new_one),
        cmocka_unit_test(a_late_delete_is_ignored),
        cmocka_unit_test(each_part_of_the_root_has_its_own_entities),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
