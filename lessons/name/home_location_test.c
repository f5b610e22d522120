/* Homes and visitor registers, by hand. Node 1 is the home, and node 4 keeps the register of nodes 4 to 6. */
#include "lessons/name/home_location.h"

#include "lessons/name/naming_testing.h"

static void a_stale_visitor_leads_to_the_home_and_expires(void **state)
{
    (void)state;
    begin(&home_location_protocol, 6, "region=3 lease=500");
    answers(1, MOVE, "a 5", "OK");
    pass(2000);
    answers(5, MOVE, "a 2", "OK");
    expect_in(printed(4), "a=P5");
    answers(6, LOCATE, "a", ":2");
    pass(500 + TICK_MS);
    expect_in(printed(4), "a=none");
    end();
}

static void a_register_that_is_down_is_skipped(void **state)
{
    (void)state;
    begin(&home_location_protocol, 6, "region=3");
    answers(1, MOVE, "a 5", "OK");
    driver_crash(&group.driver, 4);
    answers(6, LOCATE, "a", "");
    pass(TICK_MS);
    assert_string_equal(group.answers[6], ":5");
    end();
}

static void a_late_registration_is_ignored(void **state)
{
    (void)state;
    for (uint32_t broken = 0; broken < 2; broken++) {
        begin(&home_location_protocol, 3, "tiers=1");
        driver_member(&group.driver, 1)->spec.ablations = broken * ABLATION_PROTOCOL_FIRST << HOME_VERSION_IGNORED;
        answers(1, MOVE, "a 2", "OK");
        answers(2, MOVE, "a 3", "OK");
        arrives(1, 2, "REGISTER", &(struct locating_message){.version = 1});
        expect_in(broken ? group.driver.failed : printed(1), broken ? "HB-1" : "a=P3");
        group.driver.failed = broken ? NULL : group.driver.failed;
        end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stale_visitor_leads_to_the_home_and_expires),
        cmocka_unit_test(a_register_that_is_down_is_skipped),
        cmocka_unit_test(a_late_registration_is_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
