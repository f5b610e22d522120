/* Acknowledgements, flat and over a tree. Sections are those of Tanenbaum and van Steen, 2nd edition. Node 1 sends; of
 * seven members, 2 coordinates 4 and 5, and 3 coordinates 6 and 7. */
#include "lessons/cast/ack_multicast.h"

#include "lib/protocol/cast/reliable_testing.h"

enum { ACK = RELIABLE_OWN };

/* 8.4.1 */
static void each_receiver_acknowledges_each_message_and_then_all_is_quiet(void **state)
{
    (void)state;
    struct group *group = group_begin(&ack_multicast_protocol, 7, NULL);
    group_send(group, 1, 10, 0);
    group_wait(group, 10);
    assert_int_equal(group->heard[1][ACK], 10 * 6);
    assert_int_equal(group->sends[0][RELIABLE_REPAIR] + group->sends[0][RELIABLE_SESSION], 0);
    assert_int_equal(group_kept(group, 1), 0);
}

/* 8.4.1 */
static void a_gap_is_repaired_at_once_and_a_last_message_after_a_timeout(void **state)
{
    (void)state;
    struct group *group = group_begin(&ack_multicast_protocol, 4, NULL);
    group_send(group, 1, 1, 1 << 3);
    assert_int_equal(group_kept(group, 1), 1);
    group_send(group, 1, 1, 0);
    assert_int_equal(group_delivered(group, 3), 2);
    group_send(group, 1, 1, 1 << 4);
    assert_int_equal(group_delivered(group, 4), 2);
    group_wait(group, 1);
    assert_int_equal(group_delivered(group, 4), 3);
    assert_int_equal(group->sends[0][RELIABLE_REPAIR], 2);
    assert_int_equal(group->heard[2][RELIABLE_REPAIR], 0);
}

/* 8.4.1 */
static void a_lost_acknowledgement_causes_no_second_delivery(void **state)
{
    (void)state;
    struct group *group = group_begin(&ack_multicast_protocol, 3, NULL);
    group_send(group, 1, 1, 1 << 1);
    group_wait(group, 1);
    assert_int_equal(group->heard[2][RELIABLE_REPAIR], 1);
    assert_int_equal(group_delivered(group, 2), 1);
    assert_int_equal(group_kept(group, 1), 0);
}

static uint64_t delivered_beside_a_dead_member(const struct protocol *protocol, const char *rule)
{
    struct group *group = group_begin(protocol, 7, rule);
    driver_crash(&group->driver, 2);
    for (int i = 0; i < 3 * WINDOW; i++) {
        group_send(group, 1, 1, 0);
        group_wait(group, 4);
    }
    return group_delivered(group, 4);
}

/* 8.4.1: receivers are assumed not to fail. */
static void a_dead_receiver_stops_the_sender_unless_it_is_given_up(void **state)
{
    (void)state;
    assert_int_equal(delivered_beside_a_dead_member(&ack_multicast_protocol, NULL), WINDOW);
    assert_int_equal(delivered_beside_a_dead_member(&hierarchical_multicast_protocol, NULL), 3 * WINDOW);
    assert_int_equal(delivered_beside_a_dead_member(&hierarchical_multicast_protocol, "wait-for-silent"), WINDOW);
}

/* 8.4.2, hierarchical feedback control */
static void a_coordinator_repairs_and_acknowledges_for_its_subgroup(void **state)
{
    (void)state;
    struct group *group = group_begin(&hierarchical_multicast_protocol, 7, NULL);
    group_send(group, 1, 1, 1 << 5);
    assert_true(group_kept(group, 1) == 1 && group_kept(group, 2) == 1 && group_kept(group, 3) == 0);
    group_wait(group, 5);
    assert_int_equal(group_delivered(group, 5), 1);
    assert_true(group->sends[2][RELIABLE_REPAIR] == 1 && group->sends[1][RELIABLE_REPAIR] == 0);
    assert_true(group->heard[1][ACK] == 2 && group->sends[0][ACK] == 6);
    assert_int_equal(group_kept(group, 1) + group_kept(group, 2), 0);
}

/* 8.4.2 */
static void a_coordinator_that_misses_a_message_asks_its_parent(void **state)
{
    (void)state;
    struct group *group = group_begin(&hierarchical_multicast_protocol, 7, NULL);
    group_send(group, 1, 1, 1 << 2 | 1 << 4 | 1 << 5);
    group_send(group, 1, 1, 0);
    assert_int_equal(group->heard[1][RELIABLE_NAK], 1);
    assert_int_equal(group->heard[2][RELIABLE_NAK], 2);
    assert_true(group_delivered(group, 4) == 2 && group_delivered(group, 5) == 2);
}

static void the_children_of_a_silent_coordinator_are_adopted_and_given_back(void **state)
{
    (void)state;
    struct group *group = group_begin(&hierarchical_multicast_protocol, 7, NULL);
    group_send(group, 1, 1, 1 << 4);
    driver_crash(&group->driver, 2);
    group_wait(group, 6);
    assert_int_equal(group_delivered(group, 4), 1);
    driver_restart(&group->driver, 2, START_RESTARTED);
    group_wait(group, 10);
    assert_int_equal(group_kept(group, 1), 0);
    uint32_t before = group->heard[1][ACK];
    group_send(group, 1, 1, 0);
    assert_int_equal(group->heard[1][ACK] - before, 2);
    assert_int_equal(group_kept(group, 1), 0);
}

static void half_a_window_is_kept_for_a_silent_member(void **state)
{
    (void)state;
    struct group *group = group_begin(&hierarchical_multicast_protocol, 7, NULL);
    group->deaf = 1 << 7;
    group_send(group, 1, WINDOW - 1, 0);
    group_wait(group, 10);
    group->deaf = 0;
    group_wait(group, 4);
    assert_int_equal(group_delivered(group, 7), WINDOW / 2);
    assert_int_equal(group->lost[7], 1);
}

static void an_ack_rides_on_data_or_leaves_after_half_a_heartbeat_or_half_a_window(void **state)
{
    (void)state;
    struct group *group = group_begin_with(&ack_multicast_protocol, 2, "acks=piggyback");
    group_send(group, 1, 1, 0);
    assert_int_equal(group_kept(group, 1), 1);
    group_send(group, 2, 1, 0);
    assert_true(group_kept(group, 1) == 0 && group_delivered(group, 1) == 2 && group->sends[0][ACK] == 0);
    group_wait(group, 5);
    assert_true(group->sends[1][ACK] == 1 && group->sends[2][ACK] == 0 && group->sends[0][RELIABLE_REPAIR] == 0);
    group_send(group, 1, 3 * WINDOW, 0);
    assert_int_equal(group_delivered(group, 2), 2 + 3 * WINDOW);
    assert_int_equal(group->sends[2][ACK], 6);
}

static void going_back_repeats_all_from_the_gap_on_even_if_the_nak_is_lost(void **state)
{
    (void)state;
    struct group *group = group_begin_with(&ack_multicast_protocol, 2, "resend=all");
    group_send(group, 1, 1, 1 << 2);
    group_send(group, 1, 2, 1 << 1);
    assert_true(group_delivered(group, 2) == 0 && group->sends[2][RELIABLE_NAK] == 1);
    group_wait(group, 3);
    assert_true(group_delivered(group, 2) == 3 && group->sends[1][RELIABLE_REPAIR] == 3);
}

static void each_site_has_one_coordinator_whoever_sends_and_its_members_outlive_it(void **state)
{
    (void)state;
    for (uint32_t sender = 1; sender <= 7; sender++) {
        struct group *group = group_begin_with(&hierarchical_multicast_protocol, 7, "sites=abcabab");
        group_send(group, sender, 1, 0);
        assert_int_equal(group->heard[sender][ACK], sender == 3 ? 2 : 4);
        assert_int_equal(group->sends[0][ACK], 6);
    }
    struct group *group = group_begin_with(&hierarchical_multicast_protocol, 7, "sites=abcabab");
    group_send(group, 1, 1, 1 << 7);
    driver_crash(&group->driver, 2);
    group_wait(group, 10);
    assert_int_equal(group_delivered(group, 7), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_receiver_acknowledges_each_message_and_then_all_is_quiet),
        cmocka_unit_test(a_gap_is_repaired_at_once_and_a_last_message_after_a_timeout),
        cmocka_unit_test(a_lost_acknowledgement_causes_no_second_delivery),
        cmocka_unit_test(a_dead_receiver_stops_the_sender_unless_it_is_given_up),
        cmocka_unit_test(a_coordinator_repairs_and_acknowledges_for_its_subgroup),
        cmocka_unit_test(a_coordinator_that_misses_a_message_asks_its_parent),
        cmocka_unit_test(the_children_of_a_silent_coordinator_are_adopted_and_given_back),
        cmocka_unit_test(half_a_window_is_kept_for_a_silent_member),
        cmocka_unit_test(an_ack_rides_on_data_or_leaves_after_half_a_heartbeat_or_half_a_window),
        cmocka_unit_test(going_back_repeats_all_from_the_gap_on_even_if_the_nak_is_lost),
        cmocka_unit_test(each_site_has_one_coordinator_whoever_sends_and_its_members_outlive_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
