/* Changes of the view, and failures in the middle of them (Birman, Schiper and Stephenson, TOCS 1991).
 * lab/exhibit/synchrony_crashes_test.c tries every such failure. */
#include "protocol/cast/synchrony_testing.h"

static void a_message_of_the_dead_reaches_all_if_one_has_it_and_else_none(void **state)
{
    (void)state;
    group_begin(&fifo_multicast_protocol, 4, NULL);
    lose(4, 1, SYNCHRONY_DATA);
    lose(4, 2, SYNCHRONY_DATA);
    cast(4, 'a');
    settle();
    lose(4, 3, SYNCHRONY_DATA);
    cast(4, 'b');
    settle();
    kill_node(4);
    settle();
    for (uint32_t node = 1; node <= 3; node++)
        assert_heard(node, "a[123]");
}

static void a_change_takes_two_round_trips_and_five_messages_a_member(void **state)
{
    (void)state;
    group_begin(&virtual_synchrony_protocol, 5, NULL);
    kill_node(5);
    for (int hop = 0; hop < 4; hop++) {
        assert_heard(1, "");
        for (uint32_t left = group.driver.message_count; left > 0; left--) {
            struct driver_message message = driver_take(&group.driver, 0);
            driver_receive(&group.driver, message);
            driver_event(&group.driver, message.to, (struct event){.kind = EVENT_TURN});
        }
    }
    assert_heard(1, "[1234]");
    settle();
    for (enum synchrony_message type = SYNCHRONY_FLUSH; type <= SYNCHRONY_INSTALL; type++)
        assert_int_equal(group.sent[type], 3);
}

static void what_depends_on_a_lost_message_is_dropped_by_all(void **state)
{
    (void)state;
    group_begin(&causal_multicast_protocol, 5, NULL);
    for (uint32_t node = 1; node <= 3; node++)
        lose(5, node, SYNCHRONY_DATA);
    cast(5, 'q');
    settle();
    cast(4, 'a');
    settle();
    kill_node(4);
    kill_node(5);
    settle();
    for (uint32_t node = 1; node <= 3; node++)
        assert_heard(node, "[123]");
}

static void the_order_of_a_dead_sequencer_is_kept_as_far_as_one_knows_it(void **state)
{
    (void)state;
    group_begin(&atomic_multicast_protocol, 3, NULL);
    lose(1, 2, SYNCHRONY_ORDER);
    lose(2, 1, SYNCHRONY_DATA);
    cast(2, 'a');
    cast(3, 'b');
    settle();
    assert_heard(3, "b");
    kill_node(1);
    settle();
    assert_heard(2, "ba[23]");
    assert_heard(3, "ba[23]");
}

/* The sender reaches one member, and dies; so does that one, in the flush; and then the coordinator. */
static void three_failures_in_a_row_leave_the_rest_in_agreement(void **state)
{
    (void)state;
    for (int all_fetched = 0; all_fetched < 2; all_fetched++) {
        group_begin(&fifo_multicast_protocol, 7, NULL);
        for (uint32_t node = 1; node <= 6; node++)
            group.lost[7][node] = node != 3 ? 1 << SYNCHRONY_DATA : 0;
        cast(7, 'm');
        settle();
        lose(3, 1, SYNCHRONY_READY);
        for (uint32_t node = 2; node <= 6 && !all_fetched; node++)
            lose(0, node, SYNCHRONY_DATA);
        kill_node(7);
        settle();
        kill_node(3);
        kill_node(1);
        heal();
        pass(TICK_MS);
        for (uint32_t node = 2; node <= 6; node += node == 2 ? 2 : 1)
            assert_heard(node, all_fetched ? "m[2456]" : "[2456]");
    }
}

static void who_missed_install_catches_up_with_the_next_coordinator(void **state)
{
    (void)state;
    for (uint32_t missed = 2; missed <= 3; missed++)
        for (int lacks = 0; lacks < 2; lacks++) {
            group_begin(&virtual_synchrony_protocol, 5, lacks ? "no-catching-up" : NULL);
            lose(1, missed, SYNCHRONY_INSTALL);
            lose(0, missed, SYNCHRONY_STATE);
            kill_node(5);
            settle();
            assert_heard(missed, "");
            kill_node(1);
            settle();
            heal();
            pass(2 * TICK_MS);
            assert_heard(missed, lacks ? "<234>" : "[1234][234]");
            assert_heard(4, "[1234][234]");
        }
}

/* 1 installs a view without 3 and is cut off. 2 goes on with 3, whose message 1 has gone on without. */
static void a_cut_that_may_have_been_delivered_is_the_cut(void **state)
{
    (void)state;
    for (int lacks = 0; lacks < 2; lacks++) {
        group_begin(&virtual_synchrony_protocol, 3, lacks ? "cut-not-adopted" : NULL);
        partition("3");
        cast(3, 'x');
        cast(2, 'a');
        lose(1, 2, SYNCHRONY_INSTALL);
        step(1, (struct event){.kind = EVENT_PEER, .peer = {3, PEER_LOST}});
        while (group.heard[1][0] == '\0')
            for (uint32_t node = 1; node <= 2 && group.heard[1][0] == '\0'; node++)
                driver_turn(&group.driver, node, 8);
        assert_heard(1, "a[12]");
        partition("1");
        pass(3 * TIMEOUT_MS);
        assert_heard(2, lacks ? "ax[23]" : "a[23]");
        assert_heard(3, lacks ? "ax[23]" : "<23>");
    }
}

/* Only the coordinator has its message before the flush, at whose end it delivers it and dies. */
static void a_safe_message_of_the_flush_outlasts_who_delivered_it(void **state)
{
    (void)state;
    const struct protocol *protocols[] = {&virtual_synchrony_protocol, &partitionable_synchrony_protocol};
    for (int i = 0; i < 2; i++) {
        group_begin(protocols[i], 5, NULL);
        lose(1, 0, SYNCHRONY_DATA);
        lose(1, 0, SYNCHRONY_STATE);
        lose(1, 0, SYNCHRONY_INSTALL);
        lose(1, 0, SYNCHRONY_CUT);
        assert_true(offer(1, 's', MANNER_SAFE));
        kill_node(5);
        settle();
        for (uint32_t node = 2; node <= 4; node++)
            group.lost[1][node] = 1 << SYNCHRONY_STATE | 1 << SYNCHRONY_INSTALL;
        pass(TICK_MS);
        assert_heard(1, "s[1234]");
        kill_node(1);
        settle();
        for (uint32_t node = 2; node <= 4; node++)
            assert_heard(node, "s[234]");
    }
}

/* Once 1 has installed a view with 3, nothing of it arrives. */
static bool loses_news_of_view(struct driver *driver, const struct driver_message *message)
{
    (void)driver;
    return message->from == 1 && places_have(member_of(1)->view.members, 2);
}

/* 1 takes 3 in place of 2, delivers its safe message at the end of the old view, and is cut off before 3 has installed
 * the new one. 2 never had that message, so it must not go on as if it had missed nothing. */
static void a_minority_does_not_go_on_from_a_view_that_another_may_have_ended(void **state)
{
    (void)state;
    for (int lacks = 0; lacks < 2; lacks++) {
        group_begin(&virtual_synchrony_protocol, 3, lacks ? "past-undoubted" : NULL);
        partition("3");
        pass(3 * TIMEOUT_MS);
        partition("2");
        cast(1, 's');
        group.driver.lose = loses_news_of_view;
        pass(3 * TIMEOUT_MS);
        assert_heard(1, "[12]s[13]");
        assert_heard(3, "");
        partition("1");
        pass(3 * TIMEOUT_MS);
        assert_heard(2, lacks ? "[12][23]" : "[12]<23>");
    }
}

static void a_message_that_cuts_is_followed_by_a_view(void **state)
{
    (void)state;
    group_begin(&fifo_multicast_protocol, 3, NULL);
    assert_true(offer(3, 'j', MANNER_FIFO | MANNER_CUTS));
    cast(3, 'a');
    pass(5 * TICK_MS);
    for (uint32_t node = 1; node <= 3; node++)
        assert_heard(node, "ja[123]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_message_of_the_dead_reaches_all_if_one_has_it_and_else_none),
        cmocka_unit_test(a_change_takes_two_round_trips_and_five_messages_a_member),
        cmocka_unit_test(what_depends_on_a_lost_message_is_dropped_by_all),
        cmocka_unit_test(the_order_of_a_dead_sequencer_is_kept_as_far_as_one_knows_it),
        cmocka_unit_test(three_failures_in_a_row_leave_the_rest_in_agreement),
        cmocka_unit_test(who_missed_install_catches_up_with_the_next_coordinator),
        cmocka_unit_test(a_cut_that_may_have_been_delivered_is_the_cut),
        cmocka_unit_test(a_safe_message_of_the_flush_outlasts_who_delivered_it),
        cmocka_unit_test(a_minority_does_not_go_on_from_a_view_that_another_may_have_ended),
        cmocka_unit_test(a_message_that_cuts_is_followed_by_a_view),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
