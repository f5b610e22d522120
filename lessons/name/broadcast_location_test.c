/* Locating by broadcast, and with it what all lessons on naming share: commands, moves and the log. */
#include "lessons/name/broadcast_location.h"

#include "lessons/name/naming_testing.h"

static void a_cached_address_is_stale_until_it_expires(void **state)
{
    (void)state;
    begin(&broadcast_location_protocol, 3, "ttl=200");
    answers(2, LOCATE, "e", ":1");
    answers(1, MOVE, "e 3", "OK");
    pass(199);
    answers(2, LOCATE, "e", ":1");
    pass(1);
    answers(2, LOCATE, "e", ":3");
    end();
}

static void bad_commands_and_messages_change_nothing(void **state)
{
    (void)state;
    begin(&broadcast_location_protocol, 3, "");
    fails(1, LOCATE, "f", "no such entity");
    fails(1, LOCATE, "", "no such entity");
    fails(1, MOVE, "e 4", "no such member");
    fails(1, MOVE, "e 0", "no such member");
    fails(2, MOVE, "e 3", "not at this member");
    fails(1, RESOLVE, "e", "takes only");
    fails(1, LOCATE, "0123456789012345678901234567890123456789012345678901234567890123", "1 to 63 bytes");
    arrives(2, 1, "ENTITY", &(struct locating_message){.entity = LOCATING_ENTITIES, .version = 1});
    arrives(2, 9, "ENTITY", &(struct locating_message){.version = 1});
    assert_string_equal(printed(2), "a=none b=none c=none d=none e=none");
    end();
}

static void a_move_that_was_begun_outlasts_restarts_and_happens_once(void **state)
{
    (void)state;
    begin(&broadcast_location_protocol, 3, "ttl=0");
    isolate(2);
    answers(1, MOVE, "a 2", "");
    pass(GIVE_UP_MS);
    expect_in(group.answers[1], "INDETERMINATE");
    restart(1);
    isolate(0);
    pass(TICK_MS);
    answers(2, MOVE, "a 3", "OK");
    restart(2);
    arrives(2, 1, "ENTITY", &(struct locating_message){.version = 1});
    expect_in(printed(2), "a=none");
    answers(1, LOCATE, "a", ":3");
    end();
}

static void the_log_is_cut_when_the_node_asks(void **state)
{
    (void)state;
    begin(&broadcast_location_protocol, 2, "");
    for (uint32_t move = 0; move < 5; move++)
        answers(1 + move % 2, MOVE, move % 2 == 0 ? "a 2" : "a 1", "OK");
    cut_log(2);
    restart(2);
    expect_in(printed(2), "a=here b=none");
    end();
}

static void a_member_that_has_lost_its_disk_claims_nothing(void **state)
{
    (void)state;
    begin(&broadcast_location_protocol, 2, "");
    answers(1, MOVE, "a 2", "OK");
    driver_crash(&group.driver, 1);
    driver_lose_disk(&group.driver, 1);
    start(1, START_AMNESIAC);
    restart(1);
    fails(1, LOCATE, "a", "lost its disk");
    expect_in(printed(1), "lost=yes a=none");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cached_address_is_stale_until_it_expires),
        cmocka_unit_test(bad_commands_and_messages_change_nothing),
        cmocka_unit_test(a_move_that_was_begun_outlasts_restarts_and_happens_once),
        cmocka_unit_test(the_log_is_cut_when_the_node_asks),
        cmocka_unit_test(a_member_that_has_lost_its_disk_claims_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
