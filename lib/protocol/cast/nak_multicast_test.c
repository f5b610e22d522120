/* NAKs alone (Tanenbaum and van Steen, 2nd edition, 8.4.2). Node 1 sends. */
#include "lib/protocol/cast/nak_multicast.h"

#include "lib/protocol/cast/reliable_testing.h"

static void without_loss_there_is_no_feedback_and_the_buffer_is_bounded(void **state)
{
    (void)state;
    struct group *group = group_begin(&nak_multicast_protocol, 5, NULL);
    group_send(group, 1, 100, 0);
    group_wait(group, 10);
    assert_int_equal(group_delivered(group, 5), 100);
    assert_int_equal(group->sends[0][RELIABLE_NAK], 0);
    assert_true(group_kept(group, 1) == WINDOW && group_kept(group, 2) == 0);
}

static void one_nak_asks_for_a_run_and_a_lost_one_is_repeated(void **state)
{
    (void)state;
    struct group *group = group_begin(&nak_multicast_protocol, 3, NULL);
    group_send(group, 1, 2, 1 << 2);
    group_send(group, 1, 1, 1 << 1);
    assert_true(group->sends[2][RELIABLE_NAK] == 1 && group_delivered(group, 2) == 0);
    group_wait(group, 1);
    assert_true(group->sends[2][RELIABLE_NAK] == 2 && group_delivered(group, 2) == 3);
    assert_int_equal(group->sends[1][RELIABLE_REPAIR], 2);
}

static uint64_t delivered_after_a_last_message_was_lost(const char *rule)
{
    struct group *group = group_begin(&nak_multicast_protocol, 3, rule);
    group_send(group, 1, 1, 1 << 2);
    group_wait(group, 100);
    return group_delivered(group, 2);
}

static void only_a_session_shows_the_loss_of_the_last_message(void **state)
{
    (void)state;
    assert_int_equal(delivered_after_a_last_message_was_lost(NULL), 1);
    assert_int_equal(delivered_after_a_last_message_was_lost("no-session"), 0);
}

static void what_is_gone_is_said_to_be_lost_and_what_was_held_back_is_delivered(void **state)
{
    (void)state;
    struct group *group = group_begin(&nak_multicast_protocol, 2, NULL);
    group_send(group, 1, 2, 1 << 2);
    group_send(group, 1, 1, 1 << 1);
    group_send(group, 1, 3 + WINDOW, 1 << 2);
    group_wait(group, 1);
    assert_int_equal(group->lost[2], 2 + 3);
    assert_int_equal(group_delivered(group, 2), 1 + WINDOW);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_loss_there_is_no_feedback_and_the_buffer_is_bounded),
        cmocka_unit_test(one_nak_asks_for_a_run_and_a_lost_one_is_repeated),
        cmocka_unit_test(only_a_session_shows_the_loss_of_the_last_message),
        cmocka_unit_test(what_is_gone_is_said_to_be_lost_and_what_was_held_back_is_delivered),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
