/* The flush of Tanenbaum and van Steen, 2nd edition, section 8.4.3. */
#include "lessons/cast/flush_multicast.h"

#include "lessons/group/group_testing.h"

/* Node 4 sends one message to all, and dies while it sends the next, which has reached those nodes (bits). Node 1 alone
 * notices. */
static void crash_while_sending(uint32_t reached, int rule)
{
    group_begin(&flush_multicast_protocol, 4, rule);
    group_ask(4, OP_ANY, "a");
    for (uint32_t place = 0; place < 3; place++)
        group.cut[3][place] = (reached >> place & 1) == 0;
    group_ask(4, OP_ANY, "b");
    driver_crash(&group, 4);
    suspects[1][4] = true;
    group_run(TIMEOUT_MS);
    assert_null(group.failed);
}

static void a_message_of_a_crashed_sender_reaches_all_or_none_before_the_view(void **state)
{
    (void)state;
    for (uint32_t reached = 0; reached < 8; reached++) {
        crash_while_sending(reached, NO_RULE);
        for (uint32_t node = 1; node <= 3; node++)
            assert_string_equal(seen[node], reached != 0 ? "ab<1,2,3>" : "a<1,2,3>");
    }
}

static void it_takes_both_the_unstable_messages_and_the_wait_for_every_flush(void **state)
{
    (void)state;
    crash_while_sending(1 << 2, FLUSH_NOTHING_FORWARDED);
    assert_string_equal(seen[3], "ab<1,2,3>");
    assert_string_equal(seen[1], "a<1,2,3>");
    crash_while_sending(1 << 2, FLUSH_NOT_AWAITED);
    assert_string_equal(seen[3], "ab<1,2,3>");
    assert_string_equal(seen[1], "a<1,2,3>b");
}

static void a_sender_waits_while_a_window_of_its_messages_is_unstable(void **state)
{
    (void)state;
    group_begin(&flush_multicast_protocol, 3, NO_RULE);
    group_cut(3, true);
    for (int i = 0; i <= FLUSH_WINDOW; i++)
        group_ask(1, OP_ANY, "m");
    assert_int_equal(strlen(seen[2]), FLUSH_WINDOW);
    assert_int_equal(driver_member(&group, 1)->again_count, 1);
}

static void who_is_suspected_wrongly_or_restarts_goes_on_alone(void **state)
{
    (void)state;
    group_begin(&flush_multicast_protocol, 4, NO_RULE);
    driver_crash(&group, 4);
    group_restart(4);
    group_run(TIMEOUT_MS);
    assert_string_equal(seen[4], "<4>");
    group_suspect(3, true);
    group_run(TIMEOUT_MS);
    group_ask(3, OP_ANY, "x");
    group_ask(1, OP_ANY, "y");
    assert_string_equal(seen[2], "<1,2,3><1,2>y");
    assert_string_equal(seen[3], "<1,2,3><3>x");
    assert_null(group.failed);
}

/* As after a crash before its record was durable. */
static void who_does_not_know_that_it_has_restarted_is_told(void **state)
{
    (void)state;
    group_begin(&flush_multicast_protocol, 3, NO_RULE);
    assert_int_equal(driver_member(&group, 3)->record_count, 1);
    driver_crash(&group, 3);
    driver_lose_disk(&group, 3);
    driver_restart(&group, 3, START_FIRST);
    group_run(TIMEOUT_MS);
    assert_string_equal(seen[1], "<1,2>");
    assert_string_equal(seen[3], "<1,2,3><3>");
    assert_null(group.failed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_message_of_a_crashed_sender_reaches_all_or_none_before_the_view),
        cmocka_unit_test(it_takes_both_the_unstable_messages_and_the_wait_for_every_flush),
        cmocka_unit_test(a_sender_waits_while_a_window_of_its_messages_is_unstable),
        cmocka_unit_test(who_is_suspected_wrongly_or_restarts_goes_on_alone),
        cmocka_unit_test(who_does_not_know_that_it_has_restarted_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
