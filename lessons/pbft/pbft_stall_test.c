/* PBFT: shapes in which everybody could wait for ever, found by campaigns, and one alarm that was false. */
#include "lessons/pbft/pbft_testing.h"

static void begin(void)
{
    begin_ablated(1, 0);
}

static uint64_t count_of(uint32_t node)
{
    return chain_of(node).count;
}

static bool of_view_change(const struct driver_message *message)
{
    return message->type == PBFT_VIEW_CHANGE || message->type == PBFT_VIEW_CHANGE_ACK ||
           message->type == PBFT_NEW_VIEW;
}

/* Member 1 is gone. */
static bool lose_1(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->from == 1 || message->to == 1;
}

/* Primaries of views before the third are not heard, and member 4 hears how far others are, and nothing else. */
static bool lose_until_view_3(struct driver *of, const struct driver_message *message)
{
    (void)of;
    bool early = message->type == PBFT_PRE_PREPARE && load_u64(message->bytes.data) < 3;
    bool four = (message->from == 4 || message->to == 4) && message->type != PBFT_STATUS;
    return early || four;
}

static bool lose_view_changes_to_4(struct driver *of, const struct driver_message *message)
{
    return lose_1(of, message) || (message->to == 4 && of_view_change(message));
}

/* Member 4 is in a view that began without it; of those who could show it the VIEW-CHANGEs one is dead and one has gone
 * on. The third is the view's primary, which waits for nobody. */
static void a_view_that_nobody_can_show_is_left(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_until_view_3;
    driver_request(driver, 2, 1, OP_ADD, span_string("a"));
    for (uint32_t i = 0; i < 1000 && (pbft_view(pbft_of(4)) != 3 || count_of(3) == 0); i++)
        driver_advance(driver, 10 * NS_PER_MS);
    assert_int_equal(count_of(3), 1);
    assert_true(pbft_of(3)->active && pbft_of(3)->view == 3);
    assert_true(!pbft_of(4)->active && pbft_of(4)->view == 3);
    driver->lose = lose_view_changes_to_4;
    driver_request(driver, 2, 2, OP_ADD, span_string("b"));
    for (uint32_t i = 0; i < 1000 && pbft_view(pbft_of(2)) == 3; i++)
        driver_advance(driver, 10 * NS_PER_MS);
    assert_true(pbft_of(3)->active && pbft_of(3)->view == 3 && pbft_of(4)->view == 3 && pbft_of(2)->view == 4);
    driver->lose = lose_1;
    driver_advance(driver, 60 * NS_PER_S);
    for (uint32_t node = 2; node <= 4; node++)
        assert_int_equal(count_of(node), 2);
    assert_null(driver->failed);
}

/* The primary tells member 4 nothing, and COMMITs reach member 3 alone. */
static bool lose_for_2_and_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    bool commit = message->type == PBFT_COMMIT || message->type == PBFT_COMMITTED;
    return (message->from == 1 && message->to == 4) || (commit && message->to != 3);
}

/* Member 3 has executed it and waits for nothing, and the faulty primary is gone: two hold it, and must leave. */
static void what_one_executed_the_others_need_not_all_hold(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_for_2_and_4;
    driver_request(driver, 2, 1, OP_ADD, span_string("a"));
    driver_advance(driver, 20 * NS_PER_MS);
    assert_int_equal(count_of(3), 1);
    driver->lose = lose_1;
    driver_advance(driver, 60 * NS_PER_S);
    for (uint32_t node = 2; node <= 4; node++)
        assert_int_equal(count_of(node), 1);
    assert_null(driver->failed);
}

/* One of a client's requests reached member 2 alone; then member 2 becomes primary. */
static void a_new_primary_does_not_order_what_it_alone_holds(void **state)
{
    (void)state;
    begin();
    driver_client_request(driver, 2, CLIENT, 1, 1, OP_ADD, span_string("lost"));
    driver_advance(driver, 2 * NS_PER_S);
    assert_int_equal(pbft_view(pbft_of(2)), 1); /* one member's request is worth no view change */
    driver->lose = lose_1;
    driver_request(driver, 3, 1, OP_ADD, span_string("a"));
    driver_advance(driver, 60 * NS_PER_S);
    for (uint32_t node = 2; node <= 4; node++) {
        assert_int_equal(pbft_view(pbft_of(node)), 2);
        assert_int_equal(count_of(node), 1);
    }
    for (uint32_t node = 3; node <= 4; node++)
        driver_client_request(driver, node, CLIENT, 1, 1, OP_ADD, span_string("lost"));
    driver_advance(driver, 10 * NS_PER_S);
    for (uint32_t node = 2; node <= 4; node++)
        assert_int_equal(count_of(node), 2);
    assert_null(driver->failed);
}

static bool lose_prepares_but_to_1(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->type == PBFT_PREPARE && message->to != 1;
}

static bool lose_prepares_and_1(struct driver *of, const struct driver_message *message)
{
    return lose_1(of, message) || message->type == PBFT_PREPARE;
}

static bool lose_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->from == 4 || message->to == 4;
}

/* A request prepares at member 1 alone. Without it the others accept something at that number in as many views as Q has
 * room for, and nothing prepares. Then member 1 is back and member 4 is down, so no quorum says that nothing prepared:
 * the next view can begin only if member 2 or 3 still vouches for the first value. */
static void failed_views_do_not_push_what_prepared_out_of_q(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_prepares_but_to_1;
    driver_request(driver, 2, 1, OP_ADD, span_string("a"));
    assert_true(driver_settle(driver));
    driver->lose = lose_prepares_and_1;
    for (uint64_t view = 2; view <= 1 + PBFT_ACCEPTS_MAX; view++) {
        for (uint32_t i = 0; i < 1000 && pbft_slot_known(pbft_of(2), 1)->accepted.view < view; i++)
            driver_advance(driver, 10 * NS_PER_MS);
        for (uint32_t node = 2; node <= 4; node++)
            assert_int_equal(pbft_slot_known(pbft_of(node), 1)->accepted.view, view);
    }
    for (uint32_t i = 0; i < 1000 && (pbft_of(2)->active || pbft_of(3)->active); i++)
        driver_advance(driver, 10 * NS_PER_MS); /* while their view lasts, PREPAREs are repeated */
    for (uint32_t node = 1; node <= 4; node++)
        assert_int_equal(pbft_slot_known(pbft_of(node), 1)->prepared.view, node == 1);
    driver->lose = lose_4;
    driver_advance(driver, 60 * NS_PER_S);
    for (uint32_t node = 1; node <= 3; node++)
        assert_int_equal(count_of(node), 1);
    assert_null(driver->failed);
}

/* Member 4 lies as primary: it offers another value than the null request that it should. */
static bool lose_prepares_and_1_while_4_lies(struct driver *of, const struct driver_message *message)
{
    if (message->from == 4 && message->type == PBFT_PRE_PREPARE)
        store_u64((uint8_t *)(uintptr_t)message->bytes.data + message->bytes.size - 8, 5); /* its time */
    return lose_prepares_and_1(of, message);
}

static void advance_to_view(uint32_t node, uint64_t view)
{
    for (uint32_t i = 0; i < 10000 && pbft_view(pbft_of(node)) < view; i++)
        driver_advance(driver, 10 * NS_PER_MS);
    assert_int_equal(pbft_view(pbft_of(node)), view);
}

static void assert_all_but_one_reach(uint32_t silent, uint64_t count)
{
    driver->lose = silent == 1 ? lose_1 : lose_4;
    driver_advance(driver, 60 * NS_PER_S);
    for (uint32_t node = 1; node <= MEMBERS; node++)
        assert_true(node == silent || count_of(node) == count);
    assert_null(driver->failed);
}

/* As above, but the value of view 4 pushes the first one out at members 2 and 3. Then the liar falls silent. */
static void what_a_liar_pushed_out_of_q_is_not_waited_for(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_prepares_but_to_1;
    driver_request(driver, 2, 1, OP_ADD, span_string("a"));
    assert_true(driver_settle(driver));
    driver->lose = lose_prepares_and_1_while_4_lies;
    advance_to_view(2, 5);
    advance_to_view(3, 5);
    assert_int_equal(pbft_slot_known(pbft_of(1), 1)->prepared.view, 1);
    for (uint32_t node = 2; node <= 3; node++)
        assert_int_equal(pbft_slot_known(pbft_of(node), 1)->accepts[0].view, 2);
    assert_all_but_one_reach(4, 1);
}

static bool is_change_of(const struct driver_message *message, uint32_t from, uint64_t view)
{
    return message->type == PBFT_VIEW_CHANGE && message->from == from && load_u64(message->bytes.data) == view;
}

/* Member 3 gets no offer, and begins no view of its own. */
static bool spares_3(const struct driver_message *message)
{
    return message->to == 3 && (message->type == PBFT_PRE_PREPARE || message->type == PBFT_VIEW_CHANGE_ACK);
}

static bool lose_prepares_but_to_1_and_spare_3(struct driver *of, const struct driver_message *message)
{
    return spares_3(message) || lose_prepares_but_to_1(of, message);
}

static bool lose_while_4_lies_and_spare_3(struct driver *of, const struct driver_message *message)
{
    return spares_3(message) || is_change_of(message, 4, 7) || lose_prepares_and_1_while_4_lies(of, message);
}

/* Of the correct members only member 2 accepts later values, in views 2 and 4. If it forgot the first one in view 6, no
 * k+1 would vouch for that value, and no k+1 would refute it. */
static void a_value_stays_in_q_until_a_quorum_refutes_it(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_prepares_but_to_1_and_spare_3;
    driver_request(driver, 2, 1, OP_ADD, span_string("a"));
    assert_true(driver_settle(driver));
    driver->lose = lose_while_4_lies_and_spare_3;
    advance_to_view(2, 7);
    assert_int_equal(pbft_slot_known(pbft_of(1), 1)->prepared.view, 1);
    assert_int_equal(pbft_slot_known(pbft_of(2), 1)->accept_count, PBFT_ACCEPTS_MAX);
    assert_int_equal(pbft_slot_known(pbft_of(3), 1)->accept_count, 0);
    assert_all_but_one_reach(4, 1);
}

/* Member 4 is away, member 2 gets no request of another and no offer, and view 3 cannot begin. */
static bool lose_4_and_requests_to_2(struct driver *of, const struct driver_message *message)
{
    bool request = message->type == PBFT_REQUEST || message->type == PBFT_BODY || message->type == PBFT_PRE_PREPARE;
    return lose_4(of, message) || (request && message->to == 2) || is_change_of(message, 1, 3);
}

/* Member 1 lies that a request prepared which only member 3 has accepted. View 2 chooses it, but its primary lacks the
 * request. If it prepared at member 3 now, only the liar could vouch for it too. */
static void a_new_view_is_no_vote_of_its_primary(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_4_and_requests_to_2;
    driver_request(driver, 1, 1, OP_ADD, span_string("a"));
    assert_true(driver_settle(driver));
    struct pbft_slot *lie = pbft_slot(pbft_of(1), 1);
    lie->prepared = lie->accepted;
    driver_request(driver, 2, 1, OP_ADD, span_string("b"));
    advance_to_view(2, 3);
    assert_int_equal(pbft_slot_known(pbft_of(3), 1)->accepted.view, 2);
    assert_int_equal(pbft_slot_known(pbft_of(2), 1)->accept_count, 0);
    assert_all_but_one_reach(1, 2);
}

static bool lose_offers_before_view_5(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->type == PBFT_PRE_PREPARE && load_u64(message->bytes.data) < 5;
}

/* A liar has offered three values for the next number to this primary alone, so nobody else can refute one. */
static void a_primary_whose_q_is_full_still_proposes(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_offers_before_view_5;
    driver_request(driver, 2, 1, OP_ADD, span_string("a"));
    advance_to_view(1, 5);
    driver_advance(driver, 100 * NS_PER_MS);
    assert_int_equal(count_of(1), 1);
    struct pbft_slot *next = pbft_slot(pbft_of(1), pbft_executed(pbft_of(1)) + 1);
    for (uint64_t view = 1; view <= PBFT_ACCEPTS_MAX; view++)
        pbft_slot_accept_note(next, view, &(struct pbft_value){.time = (int64_t)view});
    driver_request(driver, 2, 2, OP_ADD, span_string("b"));
    driver_advance(driver, 100 * NS_PER_MS);
    assert_all_have(2);
    assert_int_equal(pbft_view(pbft_of(1)), 5);
}

static void tell_3(uint32_t from, uint16_t type, int64_t time)
{
    const struct pbft_vote vote = pbft_vote_of(1, 1, &(struct pbft_value){.time = time});
    uint8_t *bytes = heap_alloc(driver->heap, MESSAGE_HEAD_SIZE_MAX);
    struct span tail;
    assert_non_null(bytes);
    size_t size = message_encode(&pbft_messages.types[type], &vote, bytes, &tail);
    driver->messages[driver->message_count++] =
        (struct driver_message){.from = from, .to = 3, .incarnation = driver_member(driver, from)->incarnation,
                                .type = type, .bytes = {bytes, size}};
}

/* Others, in a later view, gave the number the same request at another time; then what they said in its view arrives. */
static void what_a_later_view_committed_prepares_no_more_in_this_one(void **state)
{
    (void)state;
    for (uint32_t late = 0; late <= 1; late++) {
        begin();
        if (late != 0) {
            tell_3(2, PBFT_COMMITTED, 7);
            tell_3(4, PBFT_COMMITTED, 7);
            assert_true(driver_settle(driver));
        }
        tell_3(1, PBFT_PRE_PREPARE, 5);
        tell_3(2, PBFT_PREPARE, 5);
        tell_3(4, PBFT_PREPARE, 5);
        assert_true(driver_settle(driver));
        uint64_t view;
        struct pbft_value value;
        assert_int_equal(pbft_prepared_at(pbft_of(3), 1, &view, &value), late == 0);
        assert_int_equal(pbft_executed(pbft_of(3)), late);
        assert_null(driver->failed);
    }
}

/* So it is at the levels that have no extra checkpoints. */
static void an_idle_group_comes_to_the_checkpoint_that_the_log_waits_for(void **state)
{
    (void)state;
    begin_short(0);
    driver->level = LEVEL_BOUNDS - 1;
    driver_request(driver, 2, 1, OP_ADD, span_string("a"));
    assert_true(driver_settle(driver));
    assert_int_equal(pbft_stable(pbft_of(3)), 0);
    driver_step(driver, 3, (struct event){.kind = EVENT_STORED, .stored = {.room_bytes = 1 << 20, .cut = 2}});
    driver_advance(driver, NS_PER_S);
    assert_true(driver_settle(driver));
    assert_int_equal(pbft_stable(pbft_of(3)), 8);
    assert_int_equal(pbft_executed(pbft_of(3)), 8);
    assert_all_have(1);
}

static bool lose_new_views(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->type == PBFT_NEW_VIEW || message->type == PBFT_PRE_PREPARE;
}

/* How long member 3 stays in that view, in heartbeats. */
static uint32_t stay_in(uint64_t view)
{
    uint32_t heartbeats = 0;
    for (uint32_t i = 0; i < 10000 && pbft_view(pbft_of(3)) <= view; i++) {
        driver_advance(driver, pbft_of(3)->spec->tuning.heartbeat_ns);
        heartbeats += pbft_view(pbft_of(3)) == view;
    }
    return heartbeats;
}

static void patience_goes_on_doubling_for_primaries_that_are_heard(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_new_views;
    driver_request(driver, 2, 1, OP_ADD, span_string("a"));
    uint32_t fourth = stay_in(4), sixth = stay_in(6);
    assert_in_range(sixth, 4 * fourth - 8, 4 * fourth + 8);
    assert_int_equal(pbft_view(pbft_of(3)), 7);
    (void)stay_in(7);
    driver_crash(driver, 4); /* the primary of view 8 */
    assert_in_range(stay_in(8), 1, fourth + 8);
}

static void an_idle_group_says_little_and_fails_over_as_fast(void **state)
{
    (void)state;
    begin();
    driver_advance(driver, 2 * NS_PER_S);
    uint32_t before = driver_member(driver, 2)->sends;
    driver_advance(driver, 4 * NS_PER_S);
    assert_in_range(driver_member(driver, 2)->sends - before, 9 * 3, 11 * 3);
    driver_crash(driver, 1);
    driver_request(driver, 2, 1, OP_ADD, span_string("a"));
    driver_advance(driver, 700 * NS_PER_MS);
    assert_int_equal(count_of(3), 1);
}

/* Every turn takes 1.3 s, which is more than a member would wait for all three phases. */
static void starve(uint32_t turns)
{
    for (uint32_t i = 0; i < turns; i++) {
        driver->now_ns += 1300 * NS_PER_MS;
        for (uint32_t node = MEMBERS; node >= 1; node--) {
            if (!driver_member(driver, node)->up)
                continue;
            driver_sync(driver, node);
            driver_turn(driver, node, 64);
        }
    }
}

static void starved_members_keep_their_view_and_fail_over_as_fast_afterwards(void **state)
{
    (void)state;
    begin();
    starve(8);
    driver_request(driver, 2, 1, OP_ADD, span_string("a"));
    starve(12);
    assert_all_have(1);
    for (uint32_t node = 1; node <= MEMBERS; node++)
        assert_int_equal(pbft_view(pbft_of(node)), 1);
    driver_advance(driver, 10 * NS_PER_S);
    driver_crash(driver, 1);
    driver_request(driver, 2, 2, OP_ADD, span_string("b"));
    driver_advance(driver, 700 * NS_PER_MS);
    assert_int_equal(count_of(3), 2);
}

static void starved_members_still_depose_a_dead_primary(void **state)
{
    (void)state;
    begin();
    starve(8);
    driver_crash(driver, 1);
    driver_request(driver, 2, 1, OP_ADD, span_string("a"));
    starve(40);
    assert_int_equal(pbft_view(pbft_of(3)), 2);
    assert_int_equal(count_of(3), 1);
}

static bool lose_3_and_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->from >= 3 || message->to >= 3;
}

static bool lose_to_1(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->to == 1;
}

static void ask_each_second(uint32_t node, uint64_t count)
{
    for (uint64_t number = 1; number <= count; number++) {
        driver_request(driver, node, number, OP_ADD, span_string("a"));
        driver_advance(driver, NS_PER_S);
    }
}

static void an_outage_leaves_a_gap_in_the_agreed_time(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_3_and_4;
    ask_each_second(2, 5);
    int64_t back_ns = pbft_of(1)->wall_ns;
    driver->lose = NULL;
    driver_advance(driver, NS_PER_S);
    assert_all_have(5);
    assert_int_equal(pbft_view(pbft_of(2)), 1);
    for (uint64_t number = 2; number <= 5; number++) {
        struct pbft_value value;
        assert_true(pbft_committed_at(pbft_of(2), number, &value));
        assert_true(value.time >= back_ns);
    }
}

static void a_primary_that_hears_nobody_does_not_stop_the_others(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_to_1;
    ask_each_second(1, 5);
    for (uint32_t node = 2; node <= MEMBERS; node++)
        assert_int_equal(count_of(node), 5);
    assert_null(driver->failed);
}

static void requests_do_not_wait_for_the_status_of_silent_backups(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_to_1;
    driver_advance(driver, NS_PER_S);
    assert_false(pbft_hears_quorum(pbft_of(1)));
    driver->lose = NULL;
    driver_request(driver, 1, 1, OP_ADD, span_string("a"));
    driver_request(driver, 1, 2, OP_ADD, span_string("b"));
    assert_true(driver_settle(driver));
    assert_all_have(2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_outage_leaves_a_gap_in_the_agreed_time, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_primary_that_hears_nobody_does_not_stop_the_others, set_up, tear_down),
        cmocka_unit_test_setup_teardown(requests_do_not_wait_for_the_status_of_silent_backups, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_view_that_nobody_can_show_is_left, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_one_executed_the_others_need_not_all_hold, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_new_primary_does_not_order_what_it_alone_holds, set_up, tear_down),
        cmocka_unit_test_setup_teardown(failed_views_do_not_push_what_prepared_out_of_q, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_a_liar_pushed_out_of_q_is_not_waited_for, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_value_stays_in_q_until_a_quorum_refutes_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_new_view_is_no_vote_of_its_primary, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_primary_whose_q_is_full_still_proposes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_a_later_view_committed_prepares_no_more_in_this_one, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_idle_group_comes_to_the_checkpoint_that_the_log_waits_for, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(patience_goes_on_doubling_for_primaries_that_are_heard, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_idle_group_says_little_and_fails_over_as_fast, set_up, tear_down),
        cmocka_unit_test_setup_teardown(starved_members_keep_their_view_and_fail_over_as_fast_afterwards, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(starved_members_still_depose_a_dead_primary, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
