/* Forwarding pointers, by hand. */
#include "lessons/name/forwarding_pointers.h"

#include "lessons/name/naming_testing.h"

static void a_pointer_stays_until_its_last_referrer_has_gone(void **state)
{
    (void)state;
    begin(&forwarding_pointers_protocol, 5, "shortcut=path");
    answers(1, MOVE, "a 2", "OK");
    answers(4, LOCATE, "a", ":2");
    answers(2, MOVE, "a 3", "OK");
    answers(5, LOCATE, "a", ":3");
    expect_in(printed(1), "a=P3");
    restart(2);
    expect_in(printed(2), "a=P3"); /* for the reference of node 4 */
    answers(4, LOCATE, "a", ":3");
    expect_in(printed(2), "a=none");
    end();
}

static void late_messages_undo_nothing(void **state)
{
    (void)state;
    begin(&forwarding_pointers_protocol, 4, "");
    answers(1, MOVE, "a 2", "OK");
    answers(2, MOVE, "a 3", "OK");
    answers(3, MOVE, "a 2", "OK");
    answers(4, LOCATE, "a", ":2");
    arrives(4, 3, "HERE", &(struct locating_message){.version = 2});
    expect_in(printed(4), "references=[P2,");
    arrives(2, 4, "RELEASE", &(struct locating_message){.version = 2, .detail = BY_REFERENCE});
    answers(2, MOVE, "a 1", "OK");
    arrives(2, 3, "SHORTCUT", &(struct locating_message){.version = 2});
    expect_in(printed(2), "a=P1");
    answers(4, LOCATE, "a", ":1");
    expect_in(printed(2), "a=none");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pointer_stays_until_its_last_referrer_has_gone),
        cmocka_unit_test(late_messages_undo_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
