/* PBFT: members that were restarted or cut off take part again within a few heartbeats, however much they missed; and
 * what one that lies can make others send is bounded. Time is the driver's, so these bounds hold on any machine. */
#include "lessons/pbft/pbft_testing.h"

enum { NUMBERS = 100, HEARTBEATS = 5 /* of 50 ms */ };

static const int64_t SOON_NS = HEARTBEATS * 50 * NS_PER_MS;

/* Each request gets a number of its own. */
static void execute(uint32_t node, uint64_t first, uint32_t count)
{
    for (uint64_t number = first; number < first + count; number++) {
        driver_request(driver, node, number, OP_ADD, span_string("a"));
        assert_true(driver_settle(driver));
    }
}

static void restart(uint32_t node)
{
    driver_crash(driver, node);
    driver_restart(driver, node, START_RESTARTED);
}

static void all_that_are_restarted_go_on(void **state)
{
    (void)state;
    begin_ablated(1, 0);
    execute(2, 1, NUMBERS);
    assert_all_have(NUMBERS);
    for (uint32_t node = 1; node <= MEMBERS; node++)
        restart(node);
    for (uint32_t node = 1; node <= MEMBERS; node++)
        assert_int_equal(chain_of(node).count, 0);
    driver_advance(driver, SOON_NS);
    assert_all_have(NUMBERS);
    execute(3, 1, 1);
    assert_all_have(NUMBERS + 1);
    assert_int_equal(pbft_view(pbft_of(1)), 1);
}

static bool lose_1(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->from == 1 || message->to == 1;
}

/* Its NEW-VIEW is forgotten, so it gives its view up; nobody waits for it. */
static void a_primary_that_is_restarted_is_followed(void **state)
{
    (void)state;
    begin_ablated(2, 0);
    driver->lose = lose_1;
    driver_request(driver, 4, 1, OP_ADD, span_string("a"));
    driver_advance(driver, 3 * NS_PER_S);
    driver->lose = NULL;
    driver_advance(driver, SOON_NS);
    for (uint64_t view = 2; view <= MEMBERS; view++) {
        assert_all_have(view - 1);
        for (uint32_t node = 1; node <= MEMBERS; node++)
            assert_int_equal(pbft_view(pbft_of(node)), view);
        restart((uint32_t)view); /* node N leads view N */
        driver_advance(driver, SOON_NS);
        execute(1, view - 1, 1);
    }
}

static bool lose_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->from == 4 || message->to == 4;
}

static bool lose_all(struct driver *of, const struct driver_message *message)
{
    (void)of;
    (void)message;
    return true;
}

static void who_was_cut_off_takes_part_again(void **state)
{
    (void)state;
    begin_ablated(3, 0);
    execute(4, 1, 1);
    driver->lose = lose_4;
    execute(2, 1, NUMBERS);
    driver_request(driver, 4, 2, OP_ADD, span_string("b"));
    driver_advance(driver, 5 * NS_PER_S);
    assert_int_equal(chain_of(4).count, 1);
    driver->lose = NULL;
    driver_advance(driver, SOON_NS);
    assert_all_have(NUMBERS + 2);
    assert_true(pbft_of(4)->active && pbft_view(pbft_of(4)) == 1);
}

/* What `lockstep recover` gets from the checkpoint and the log of member 4. */
static void assert_4_can_recover(uint64_t requests)
{
    struct effect_deliver next = {0};
    uint64_t cursor = 0;
    driver->lose = lose_all;
    restart(4);
    uint64_t count = chain_of(4).count;
    while (pbft_protocol.undelivered(pbft_of(4), &cursor, &next))
        assert_int_equal(number_of_request(4, next.record), ++count);
    assert_int_equal(count, requests);
}

/* `lockstep recover` reads the log of a single member, so nobody can tell it again what it had no vote on. */
static void the_log_has_the_order_of_what_others_told(void **state)
{
    (void)state;
    begin_ablated(3, 0);
    driver->lose = lose_4;
    execute(2, 1, NUMBERS);
    driver->lose = NULL;
    driver_advance(driver, 2 * NS_PER_S);
    execute(2, NUMBERS + 1, 1);
    assert_all_have(NUMBERS + 1);
    driver->lose = lose_all;
    restart(4);
    driver_advance(driver, SOON_NS);
    assert_4_can_recover(NUMBERS + 1); /* behind the record of the state that the first start wrote */
}

static bool lose_votes_to_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->to == 4 && message->type >= PBFT_PRE_PREPARE && message->type <= PBFT_COMMITTED;
}

static void the_order_that_was_learned_on_a_full_disk_is_stored_later(void **state)
{
    (void)state;
    begin_ablated(3, 0);
    struct driver_member *member = driver_member(driver, 4);
    driver->lose = lose_votes_to_4;
    execute(2, 1, NUMBERS);
    uint64_t last = member->last_position;
    member->full = true;
    driver->lose = NULL;
    driver_advance(driver, 2 * NS_PER_S);
    assert_all_have(NUMBERS);
    assert_int_equal(member->last_position, last);
    member->full = false;
    driver_advance(driver, NS_PER_S);
    assert_int_equal(member->last_position, last + NUMBERS);
    execute(2, NUMBERS + 1, 1);
    assert_4_can_recover(NUMBERS + 1);
}

/* By hand, a checkpoint stays unfinished. */
static void hold_checkpoint_of_4(struct driver *of, struct driver_member *member, const struct effect *effect)
{
    of->by_hand = member->spec.self == 4 && effect->kind == EFFECT_CHECKPOINT;
}

static void end_hold(struct driver *of, struct driver_member *member, const struct event *event)
{
    (void)member, (void)event;
    of->by_hand = false;
}

/* The checkpoints of the three others move the mark, while member 4 is still writing its own. */
static void the_log_has_the_order_below_the_low_water_mark(void **state)
{
    (void)state;
    begin_short(0);
    execute(2, 1, 10);
    driver->watch = hold_checkpoint_of_4;
    driver->stepped = end_hold;
    execute(2, 11, 13);
    assert_all_have(23);
    assert_int_equal(driver_member(driver, 4)->checkpoint_index, 8);
    assert_int_equal(pbft_stable(pbft_of(4)), 16);
    assert_4_can_recover(23);
}

/* After its restart nobody tells it again that those requests were committed, so it has not executed them. */
static void a_cut_after_a_restart_keeps_what_others_had_told(void **state)
{
    (void)state;
    begin_short(0);
    const struct driver_member *member = driver_member(driver, 4);
    execute(2, 1, 8);
    driver->lose = lose_4;
    execute(2, 9, 5);
    driver->lose = NULL;
    driver_advance(driver, 2 * NS_PER_S);
    assert_all_have(13);
    assert_4_can_recover(13);
    driver_advance(driver, NS_PER_S);
    const struct event_stored stored = {.position = member->stored, .room_bytes = 1 << 20, .cut = member->stored + 1};
    driver_step(driver, 4, (struct event){.kind = EVENT_STORED, .stored = stored});
    driver_advance(driver, SOON_NS);
    assert_4_can_recover(13);
}

/* It would not accept the number itself, so after a restart it could give that number to another request. */
static void a_primary_orders_no_request_that_its_adoption_drops(void **state)
{
    (void)state;
    begin_ablated(5, 0);
    execute(2, 1, 1);
    pbft_of(1)->adopt_pending = true;
    pbft_of(1)->adopt_keep = UINT64_MAX;
    execute(2, 2, 1);
    assert_int_equal(pbft_top(pbft_of(2)), 1);
    pbft_of(1)->adopt_pending = false; /* as if it had failed */
    driver_advance(driver, SOON_NS);
    assert_all_have(2);
}

/* None of them blames the primary, so none is more patient afterwards, or in another view. */
static void who_hears_nobody_waits(void **state)
{
    (void)state;
    begin_ablated(4, 0);
    execute(2, 1, 1);
    driver->lose = lose_all;
    for (uint32_t node = 1; node <= MEMBERS; node++)
        driver_request(driver, node, node == 2 ? 2 : 1, OP_ADD, span_string("b"));
    driver_advance(driver, 10 * NS_PER_S);
    driver->lose = NULL;
    driver_advance(driver, SOON_NS);
    assert_all_have(1 + MEMBERS);
    for (uint32_t node = 1; node <= MEMBERS; node++) {
        assert_int_equal(pbft_view(pbft_of(node)), 1);
        assert_int_equal(pbft_of(node)->changes_tried, 0);
    }
}

/* ---- large requests that come again ---- */

enum { LARGE = 256 << 10 };

static void hand_in_large(uint8_t filler)
{
    static uint8_t value[LARGE];
    memset(value, filler, sizeof value);
    driver_request(driver, 2, 1, OP_ADD, span_of(value, sizeof value));
    assert_true(driver_settle(driver));
}

static bool lose_all_but_requests(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->type != PBFT_REQUEST;
}

/* The digests that the members keep are spoilt, so one that computes the digest again takes the request for new. */
static void a_large_request_that_is_repeated_is_hashed_once(void **state)
{
    (void)state;
    begin_ablated(7, 0);
    driver->lose = lose_all_but_requests;
    hand_in_large('a');
    for (uint32_t node = 1; node <= MEMBERS; node++)
        pbft_known_first(pbft_of(node))->digest[3] ^= 1;
    hand_in_large('a');
    for (uint32_t node = 1; node <= MEMBERS; node++)
        assert_int_equal(pbft_of(node)->arrivals, 1);
    hand_in_large('b');
    for (uint32_t node = 1; node <= MEMBERS; node++)
        assert_int_equal(pbft_of(node)->arrivals, 2);
}

static bool lose_requests_to_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->to == 4 && message->type == PBFT_REQUEST;
}

/* An origin that lies can give member 4 another request with the same checksum. */
static void a_checksum_keeps_nobody_from_fetching_a_request(void **state)
{
    (void)state;
    begin_ablated(7, 0);
    driver->lose = lose_all;
    hand_in_large('a');
    const struct pbft_known *real = pbft_known_first(pbft_of(2));
    const struct driver_record *record = driver_record(driver_member(driver, 2), real->position);
    struct pbft_record_request request;
    assert_true(message_decode(&pbft_records.types[record->type], record->bytes, &request));
    const struct pbft_bundle message = {.bundle = request.bundle};
    const struct event_message heard = {.from = {2, 0}, .type = PBFT_REQUEST, .body = &message};
    driver_step(driver, 4, (struct event){.kind = EVENT_MESSAGE, .message = heard});
    pbft_known_first(pbft_of(4))->digest[3] ^= 1;
    driver->lose = lose_requests_to_4;
    hand_in_large('a');
    driver_advance(driver, SOON_NS);
    assert_all_have(1);
}

/* ---- what a liar can make others send ---- */

static uint32_t sent_to_4[PBFT_MESSAGE_COUNT];

static bool count_for_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    sent_to_4[message->type] += message->from == 1 && message->to == 4;
    return message->to == 4;
}

static void say_as_4(uint16_t type, const void *body)
{
    uint8_t *bytes = heap_alloc(driver->heap, MESSAGE_HEAD_SIZE_MAX);
    struct span tail;
    assert_non_null(bytes);
    size_t size = message_encode(&pbft_messages.types[type], body, bytes, &tail);
    driver->messages[driver->message_count++] = (struct driver_message){
        .from = 4, .to = 1, .incarnation = driver_member(driver, 4)->incarnation, .type = type, .bytes = {bytes, size}};
    assert_true(driver_settle(driver));
}

static void a_liar_is_shown_each_number_once_in_a_while(void **state)
{
    (void)state;
    begin_ablated(5, 0);
    driver->lose = lose_4;
    execute(2, 1, NUMBERS);
    driver_advance(driver, NS_PER_S);
    driver->lose = count_for_4;
    memset(sent_to_4, 0, sizeof sent_to_4);
    for (uint64_t i = 0; i < 3000; i++) /* it goes on, and begins anew */
        say_as_4(PBFT_STATUS, &(struct pbft_status){.view = 1, .active = 1, .executed = i * 7 % NUMBERS});
    assert_true(sent_to_4[PBFT_COMMITTED] >= NUMBERS - PBFT_RESENDS_MAX);
    assert_in_range(sent_to_4[PBFT_COMMITTED], 1, NUMBERS + PBFT_RESENDS_MAX);
}

static void a_liar_is_given_a_request_once_in_a_while(void **state)
{
    (void)state;
    begin_ablated(6, 0);
    driver->lose = lose_4;
    execute(2, 1, 1);
    driver->lose = count_for_4;
    memset(sent_to_4, 0, sizeof sent_to_4);
    const uint64_t *digest = pbft_known_first(pbft_of(1))->digest;
    const struct pbft_fetch fetch = {digest[0], digest[1], digest[2], digest[3]};
    for (uint32_t i = 0; i < 100; i++)
        say_as_4(PBFT_FETCH, &fetch);
    assert_int_equal(sent_to_4[PBFT_BODY], 1);
    driver_advance(driver, 200 * NS_PER_MS);
    say_as_4(PBFT_FETCH, &fetch);
    assert_int_equal(sent_to_4[PBFT_BODY], 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(all_that_are_restarted_go_on, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_primary_that_is_restarted_is_followed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_was_cut_off_takes_part_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_log_has_the_order_of_what_others_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_order_that_was_learned_on_a_full_disk_is_stored_later, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_log_has_the_order_below_the_low_water_mark, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_cut_after_a_restart_keeps_what_others_had_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_primary_orders_no_request_that_its_adoption_drops, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_hears_nobody_waits, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_large_request_that_is_repeated_is_hashed_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_checksum_keeps_nobody_from_fetching_a_request, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_liar_is_shown_each_number_once_in_a_while, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_liar_is_given_a_request_once_in_a_while, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
