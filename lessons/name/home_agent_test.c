/* A stable address: stale bindings, and the test of both addresses. */
#include "lessons/name/home_agent.h"

#include "lessons/name/naming_testing.h"

static void a_request_follows_a_server_that_the_home_agent_has_not_heard_of(void **state)
{
    (void)state;
    begin(&home_agent_protocol, 4, "lifetime=0");
    answers(1, MOVE, "e 2", "OK");
    group.driver.cut[2][0] = true;
    answers(2, MOVE, "e 3", "OK");
    expect_in(printed(1), "e=P2");
    answers(4, LOCATE, "e", ":3");
    isolate(0);
    pass(TICK_MS);
    restart(1);
    expect_in(printed(1), "e=P3");
    end();
}

static void a_client_accepts_only_an_update_that_has_both_tokens(void **state)
{
    (void)state;
    begin(&home_agent_protocol, 4, "");
    answers(1, MOVE, "e 2", "OK");
    answers(3, LOCATE, "e", ":2");
    expect_in(printed(3), "e=P2");
    pass(1000);
    arrives(2, 3, "CARE_TEST", &(struct locating_message){.entity = 4, .detail = 7});
    expect_in(printed(3), "e=none");
    answers(4, SPOOF, "e", "OK");
    expect_in(printed(3), "e=none");
    expect_in(printed(1), "e=P2");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_follows_a_server_that_the_home_agent_has_not_heard_of),
        cmocka_unit_test(a_client_accepts_only_an_update_that_has_both_tokens),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
