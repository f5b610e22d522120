/* PBFT: extra checkpoints (pbft_cut.c), and the view changes and members left behind that follow from them. */
#include "lessons/pbft/pbft_cut_testing.h"

static void a_member_cuts_its_log_without_a_quorum(void **state)
{
    (void)state;
    begin();
    write_at(2, 100);
    driver_crash(driver, 3);
    driver_crash(driver, 4);
    uint64_t last = driver_member(driver, 2)->last_position;
    cut(2);
    assert_int_equal(driver_member(driver, 2)->checkpoint_index, 100);
    assert_true(driver_member(driver, 2)->keep_from > last);
    assert_int_equal(pbft_stable(pbft_of(2)), 0);
    restart(2);
    driver_restart(driver, 3, START_RESTARTED);
    driver_restart(driver, 4, START_RESTARTED);
    write_at(2, 1);
    driver_advance(driver, 5 * NS_PER_S);
    assert_all_have(101);
}

static void a_request_that_is_accepted_and_not_executed_stays(void **state)
{
    (void)state;
    begin();
    write_at(2, 5);
    driver_crash(driver, 3);
    driver_crash(driver, 4);
    write_at(2, 1);
    driver_advance(driver, NS_PER_S);
    cut(1);
    cut(2);
    uint64_t last = driver_member(driver, 2)->last_position;
    driver_client_request(driver, 2, CLIENT, 1, 1, OP_ADD, span_string("refused"));
    assert_true(driver_settle(driver));
    assert_int_equal(driver_member(driver, 2)->last_position, last); /* it would keep more and more of the log */
    restart(1);
    restart(2);
    driver_restart(driver, 3, START_RESTARTED);
    driver_restart(driver, 4, START_RESTARTED);
    driver_advance(driver, 10 * NS_PER_S);
    assert_all_have(6);
}

static void the_low_water_mark_follows_checkpoints_at_different_numbers(void **state)
{
    (void)state;
    begin();
    write_at(2, 100);
    for (uint32_t node = 2; node <= MEMBERS; node++) {
        assert_int_equal(pbft_stable(pbft_of(2)), 0);
        cut(node);
        write_at(2, 3);
    }
    for (uint32_t node = 2; node <= MEMBERS; node++)
        assert_int_equal(pbft_stable(pbft_of(node)), 100);
    driver_crash(driver, 1);
    write_at(2, 1);
    driver_advance(driver, NS_PER_S);
    assert_int_equal(pbft_view(pbft_of(3)), 2);
    assert_int_equal(chain_of(3).count, 110);
    assert_int_equal(pbft_of(3)->change_size, PBFT_CHANGE_HEAD_SIZE + 2 * PBFT_MARK_SIZE + 2 * 9 * PBFT_ENTRY_SIZE);
    assert_null(driver->failed);
}

/* Member 4 is away while the others drop their requests, each at another number. */
static void leave_4_behind(void)
{
    begin();
    driver_crash(driver, 4);
    write_at(2, 100);
    for (uint32_t node = 1; node <= 3; node++) {
        cut(node);
        write_at(2, 3);
    }
    driver_drop_all(driver);
    driver_restart(driver, 4, START_RESTARTED);
}

static void a_member_that_is_stuck_gets_checkpoints_at_one_number(void **state)
{
    (void)state;
    leave_4_behind();
    driver_advance(driver, 2 * NS_PER_S);
    assert_all_have(109);
    assert_int_equal(driver_member(driver, 4)->checkpoint_index, 109);
}

static void it_gets_them_while_the_group_works(void **state)
{
    (void)state;
    leave_4_behind();
    for (uint32_t i = 0; i < 100; i++) {
        write_at(2, 1);
        driver_advance(driver, 20 * NS_PER_MS);
    }
    assert_all_have(209);
    assert_int_equal(pbft_view(pbft_of(4)), 1);
}

static void it_gets_them_when_the_primary_dies_too(void **state)
{
    (void)state;
    leave_4_behind();
    driver_crash(driver, 1);
    write_at(2, 1);
    driver_advance(driver, 10 * NS_PER_S);
    for (uint32_t node = 2; node <= MEMBERS; node++)
        assert_int_equal(chain_of(node).count, 110);
    assert_null(driver->failed);
}

static bool lose_first_numbers_to_3(struct driver *of, const struct driver_message *message)
{
    (void)of;
    bool vote = message->type >= PBFT_PRE_PREPARE && message->type <= PBFT_COMMITTED;
    return message->to == 3 && (message->type == PBFT_BODY || (vote && load_u64(message->bytes.data + 8) <= 10));
}

static void an_adoption_keeps_the_accepted_requests_of_later_numbers(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_first_numbers_to_3;
    write_at(2, 10);
    driver->cut[0][2] = true; /* member 3 hears of one checkpoint only, until it has accepted number 11 */
    cut(1);
    cut(2);
    driver_drop_all(driver);
    driver->cut[0][2] = false;
    write_at(2, 1);
    assert_int_equal(pbft_executed(pbft_of(3)), 0);
    driver_advance(driver, 300 * NS_PER_MS);
    assert_int_equal(driver_member(driver, 3)->checkpoint_index, 10);
    assert_all_have(11);
}

static void say(uint32_t from, uint32_t to, uint16_t type, const void *body)
{
    struct event event = {.kind = EVENT_MESSAGE, .message = {.from = {from, 0}, .type = type, .body = body}};
    driver_step(driver, to, event);
    assert_true(driver_settle(driver));
}

static void one_liar_moves_no_mark_and_gives_no_state(void **state)
{
    (void)state;
    begin();
    write_at(2, 100);
    cut(2);
    say(4, 2, PBFT_CHECKPOINT, &(struct pbft_checkpoint){.number = 1001, .index = 1001, .size = 1});
    say(4, 2, PBFT_STATUS, &(struct pbft_status){.view = 1, .active = 1, .executed = 1001, .stable = 1001});
    driver_crash(driver, 1);
    write_at(2, 1);
    driver_advance(driver, NS_PER_S);
    assert_int_equal(pbft_stable(pbft_of(2)), 0);
    assert_int_equal(pbft_executed(pbft_of(2)), 101);
    assert_null(driver->failed);
}

static bool lose_commits_of_3_to_2(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->from == 3 && message->to == 2 && (message->type == PBFT_COMMIT || message->type == PBFT_COMMITTED);
}

static bool lose_3(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->from == 3 || message->to == 3;
}

/* Member 3 lets only the primary execute number 110, and then does nothing but say that it is ahead. Members 1 and 2
 * cannot reach equal checkpoints in this view, and only member 4 can help member 2 to end it. */
static void a_liar_that_claims_to_be_ahead_is_not_waited_for(void **state)
{
    (void)state;
    leave_4_behind();
    driver_crash(driver, 4);
    driver->lose = lose_commits_of_3_to_2;
    write_at(1, 1);
    driver_drop_all(driver);
    assert_int_equal(pbft_executed(pbft_of(1)), 110);
    assert_int_equal(pbft_executed(pbft_of(2)), 109);
    driver->lose = lose_3;
    driver_restart(driver, 4, START_RESTARTED);
    write_at(1, 1);
    for (uint32_t i = 0; i < 1200; i++) {
        say(3, 4, PBFT_STATUS, &(struct pbft_status){.view = 1, .active = 1, .executed = 1001});
        driver_advance(driver, 50 * NS_PER_MS);
    }
    assert_int_equal(chain_of(1).count, 111);
    assert_int_equal(chain_of(2).count, 111);
    assert_int_equal(chain_of(4).count, 111);
    assert_null(driver->failed);
}

static uint32_t orderer_at(uint32_t node)
{
    struct member_status status;
    pbft_protocol.status(pbft_of(node), &status);
    return status.orderer;
}

static void a_member_alone_in_a_view_change_names_the_primary_of_the_others(void **state)
{
    (void)state;
    begin();
    write_at(2, 5);
    say(1, 3, PBFT_STATUS, &(struct pbft_status){.view = 2, .executed = 5}); /* the primary sends only 3 away */
    driver_advance(driver, 5 * NS_PER_S);
    assert_true(pbft_view(pbft_of(3)) > pbft_view(pbft_of(2)));
    assert_int_equal(orderer_at(3), orderer_at(2));
    restart(3);
    driver_advance(driver, 5 * NS_PER_S);
    assert_int_equal(orderer_at(3), orderer_at(2));
}

/* The others have executed number 100, and begin view 2 behind it. Member 3 has only prepared it. */
static void a_lying_primary_cannot_replace_what_lies_before_its_view(void **state)
{
    (void)state;
    begin();
    write_at(2, 99);
    driver->lose = lose_commits_to_3;
    write_at(2, 1);
    driver->cut[0][2] = driver->cut[3][2] = true; /* member 3 hears of no second equal checkpoint */
    cut(1);
    cut(2);
    cut(4);
    assert_int_equal(pbft_stable(pbft_of(2)), 100);
    struct pbft *member = pbft_of(3);
    member->view = 2; /* as a NEW-VIEW of the other three leaves it */
    member->decided = 100;
    const struct pbft_vote other = pbft_vote_of(2, 100, &(struct pbft_value){0});
    say(2, 3, PBFT_PRE_PREPARE, &other);
    assert_int_equal(pbft_slot_known(member, 100)->accepted.view, 1);
    const struct pbft_vote next = pbft_vote_of(2, 101, &(struct pbft_value){0});
    say(2, 3, PBFT_PRE_PREPARE, &next);
    assert_int_equal(pbft_slot_known(member, 101)->accepted.view, 2);
}

static bool lose_votes_to_3(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->to == 3 && message->type >= PBFT_PRE_PREPARE && message->type <= PBFT_COMMITTED;
}

/* Member 3 misses every vote for number 10, and enters view 2 without an offer for it. Member 2 is the primary. */
static void leave_3_without_an_offer(void)
{
    begin();
    write_at(2, 9);
    driver->lose = lose_votes_to_3;
    write_at(2, 1);
    driver_crash(driver, 1);
    driver_crash(driver, 2);
    driver_crash(driver, 4);
    pbft_of(3)->view = 2; /* as a NEW-VIEW that starts at number 10 leaves it */
    pbft_of(3)->decided = 10;
}

/* A member that has accepted a value vouches for it in later view changes, where a liar can claim that it prepared. */
static void a_decided_number_is_not_accepted_on_the_word_of_the_primary(void **state)
{
    (void)state;
    leave_3_without_an_offer();
    const struct pbft_vote vote = pbft_vote_of(2, 10, &(struct pbft_value){0});
    say(2, 3, PBFT_PRE_PREPARE, &vote);
    say(2, 3, PBFT_PREPARE, &vote);
    assert_int_equal(pbft_slot_known(pbft_of(3), 10)->accept_count, 0);
    say(4, 3, PBFT_PREPARE, &vote);
    assert_int_equal(pbft_slot_known(pbft_of(3), 10)->accepted.view, 2);
}

/* A view that this member missed may have committed another value. */
static void nor_because_the_same_value_once_prepared_here(void **state)
{
    (void)state;
    leave_3_without_an_offer();
    pbft_slot(pbft_of(3), 10)->prepared = (struct pbft_say){.view = 1};
    const struct pbft_vote vote = pbft_vote_of(2, 10, &(struct pbft_value){0});
    say(2, 3, PBFT_PRE_PREPARE, &vote);
    assert_int_not_equal(pbft_slot_known(pbft_of(3), 10)->accepted.view, 2);
}

/* Returns the view in which the group writes again after all backups of view 2 were restarted. */
static uint64_t view_after_restarts(uint32_t level)
{
    begin();
    driver->level = level;
    write_at(2, 10);
    driver_crash(driver, 1);
    write_at(2, 1);
    driver_advance(driver, 5 * NS_PER_S);
    assert_int_equal(pbft_view(pbft_of(2)), 2);
    driver_restart(driver, 1, START_RESTARTED);
    driver_advance(driver, NS_PER_S);
    static const uint32_t backups[] = {1, 3, 4};
    for (size_t i = 0; i < 3; i++) {
        restart(backups[i]);
        driver_advance(driver, NS_PER_S);
        assert_true(pbft_of(backups[i])->decided >= 10);
    }
    write_at(2, 1);
    driver_advance(driver, 10 * NS_PER_S);
    assert_int_equal(chain_of(3).count, 12);
    assert_null(driver->failed);
    return pbft_view(pbft_of(3));
}

static void a_restarted_member_knows_which_numbers_were_decided(void **state)
{
    (void)state;
    assert_int_equal(view_after_restarts(LEVEL_BOUNDS), 2);
    assert_int_equal(view_after_restarts(LEVEL_BOUNDS - 1), 3);
}

/* The request is executed at number 6 after the view change, and the votes at number 100 still name it. */
static void a_request_accepted_far_ahead_does_not_keep_the_log_of_an_idle_group(void **state)
{
    (void)state;
    begin();
    write_at(2, 5);
    driver_crash(driver, 1);
    write_at(2, 1);
    struct pbft_value value = {0};
    memcpy(value.digest, pbft_known_open(pbft_of(2))->digest, sizeof value.digest);
    const struct pbft_vote far = pbft_vote_of(1, 100, &value);
    say(1, 3, PBFT_PRE_PREPARE, &far);
    driver_advance(driver, 5 * NS_PER_S);
    assert_int_equal(pbft_executed(pbft_of(3)), 6);
    uint64_t position = pbft_known_find(pbft_of(3), value.digest)->position;
    cut(3);
    driver_advance(driver, NS_PER_S);
    assert_true(pbft_of(3)->cut.pinned);
    cut(3);
    driver_advance(driver, NS_PER_S);
    assert_true(driver_member(driver, 3)->keep_from > position);
    assert_int_equal(chain_of(3).count, 6);
    assert_null(driver->failed);
}

static bool lose_checkpoints_of_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->from == 4 && message->type == PBFT_CHECKPOINT;
}

/* Member 3 is down and member 4 withholds its checkpoints, so the window fills. Member 3 then adopts an extra
 * checkpoint of member 1, and never has the regular one that is the newest of member 2. */
static void the_low_water_mark_moves_to_a_regular_number_without_equal_checkpoints(void **state)
{
    (void)state;
    memset(numbers, 0, sizeof numbers);
    begin_short(0);
    write_at(2, 5);
    for (uint32_t node = 1; node <= MEMBERS; node++)
        cut(node);
    driver_crash(driver, 3);
    driver->lose = lose_checkpoints_of_4;
    write_at(2, 16);
    cut(1);
    assert_int_equal(pbft_stable(pbft_of(2)), 5);
    driver_crash(driver, 4);
    const struct pbft_mark mark = pbft_of(1)->marks[pbft_of(1)->mark_count - 1];
    const uint64_t *digest = mark.seal.digest;
    const struct pbft_checkpoint adopted = {21, mark.index, mark.seal.size, digest[0], digest[1], digest[2], digest[3]};
    assert_int_equal(mark.number, 21);
    for (uint32_t node = 1; node <= 2; node++) {
        say(3, node, PBFT_CHECKPOINT, &adopted);
        assert_int_equal(pbft_stable(pbft_of(node)), 16);
    }
    assert_null(driver->failed);
}

/* ---- the backlog (pbft_backlog.c) ---- */

static void a_liar_gets_few_records_for_many_statuses(void **state)
{
    (void)state;
    let_4_fetch(64);
    write_at(2, 64);
    uint64_t before = pbft_of(4)->last_position;
    say(1, 4, PBFT_STATUS, &(struct pbft_status){.view = 1, .active = 1, .executed = 192, .stable = 192});
    for (uint64_t n = 129; n <= 192; n++)
        say(3, 4, PBFT_STATUS, &(struct pbft_status){.view = 1, .active = 1, .executed = 192, .stable = n});
    assert_int_equal(pbft_stable(pbft_of(4)), 192);
    assert_in_range(pbft_of(4)->last_position - before, 1, 8);
}

static void a_liar_gets_few_records_for_many_checkpoints(void **state)
{
    (void)state;
    begin();
    write_at(2, 100);
    cut(1);
    cut(2);
    uint64_t before = pbft_of(2)->last_position;
    for (uint64_t n = 1; n <= 99; n++)
        say(4, 2, PBFT_CHECKPOINT, &(struct pbft_checkpoint){.number = n, .index = n, .size = 1});
    driver_advance(driver, 100 * NS_PER_MS);
    assert_int_equal(pbft_stable(pbft_of(2)), 99);
    assert_in_range(pbft_of(2)->last_position - before, 1, 4);
}

static void the_log_is_cut_in_the_middle_of_the_backlog(void **state)
{
    (void)state;
    let_4_fetch(64);
    write_slowly(64);
    const struct driver_member *member = driver_member(driver, 4);
    const struct event_stored stored = {.position = member->stored, .room_bytes = 1 << 20, .cut = member->stored + 1};
    uint64_t kept_from = member->keep_from;
    driver_step(driver, 4, (struct event){.kind = EVENT_STORED, .stored = stored});
    driver_step(driver, 4, fetched);
    driver_event(driver, 4, (struct event){.kind = EVENT_TURN});
    assert_int_equal(member->checkpoint_index, 128 + PBFT_DELIVERIES_MAX);
    assert_true(member->keep_from > kept_from);
    driver->lose = lose_requests_to_4;
    assert_true(driver_settle(driver));
    assert_all_have(192);
}

static void a_request_that_the_backlog_lacks_is_fetched(void **state)
{
    (void)state;
    let_4_hold_requests_to(21);
    driver->lose = NULL;
    driver_advance(driver, NS_PER_S);
    end_fetch();
    assert_all_have(24);
}

static void many_requests_of_the_window_are_fetched_before_the_state_is_here(void **state)
{
    (void)state;
    let_4_fetch(64);
    driver->lose = lose_requests_to_4;
    write_at(2, 60);
    driver->lose = NULL;
    driver_advance(driver, NS_PER_S);
    driver->lose = lose_requests_to_4;
    end_fetch();
    assert_all_have(188);
}

static void a_recovery_ends_when_the_backlog_is_executed(void **state)
{
    (void)state;
    let_4_fetch(8);
    write_slowly(32);
    pbft_forget(pbft_of(4), 1);
    pbft_of(4)->recovery_bound = 48; /* as answers without a reach leave it */
    pbft_of(4)->vote_from = 2;
    driver->cut[3][0] = driver->cut[3][1] = driver->cut[3][2] = true; /* its barriers do not move the mark */
    assert_true(driver_settle(driver));
    assert_true(pbft_of(4)->forgot);
    end_fetch();
    assert_all_have(48);
    assert_false(pbft_of(4)->forgot);
}

/* As after a stalled disk and a pause. */
static void fire_two_late_timers(uint32_t node)
{
    for (int i = 0; i < 2; i++) {
        pbft_of(node)->status_at_ns = pbft_of(node)->now_ns - 3 * NS_PER_S;
        driver_step(driver, node, (struct event){.kind = EVENT_TIMEOUT, .timeout = {.name = PBFT_TIMER_STATUS}});
    }
}

/* Returns the heartbeats from the failure of the fetch to the next STATUS. */
static int64_t fail_fetch_after_late_timers(void)
{
    const struct pbft *self = pbft_of(4);
    fire_two_late_timers(4);
    driver_step(driver, 4, (struct event){.kind = EVENT_STATE, .state = {.kind = STATE_FAILED}});
    return (self->status_at_ns - self->now_ns) / self->spec->tuning.heartbeat_ns;
}

static void late_timers_do_not_delay_the_fetch_of_a_newer_checkpoint(void **state)
{
    (void)state;
    let_4_fetch(8);
    assert_int_equal(fail_fetch_after_late_timers(), PBFT_OVERLOAD_HEARTBEATS_MAX); /* there is no newer one */
    let_4_fetch(8);
    write_slowly(16);
    assert_int_equal(fail_fetch_after_late_timers(), 1);
}

static bool lose_checkpoints_to_3_and_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->to >= 3 && message->type == PBFT_CHECKPOINT;
}

/* Only member 2 has moved its low water mark, so as the new primary it waits a while for a fourth VIEW-CHANGE. */
static void late_timers_do_not_make_a_new_primary_miss_its_view(void **state)
{
    (void)state;
    begin();
    driver->lose = lose_checkpoints_to_3_and_4;
    write_at(2, 100);
    for (uint32_t node = 1; node <= 3; node++)
        cut(node);
    assert_int_equal(pbft_stable(pbft_of(2)), 100);
    driver_crash(driver, 1);
    write_at(2, 1);
    fire_two_late_timers(2);
    bool doubted = false;
    for (int i = 0; i < 30; i++) {
        write_at(2, 1);
        driver_advance(driver, 100 * NS_PER_MS);
        doubted |= pbft_of(2)->start_doubted;
    }
    assert_true(doubted);
    assert_int_equal(chain_of(3).count, numbers[2]);
    assert_int_equal(pbft_view(pbft_of(3)), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_member_cuts_its_log_without_a_quorum, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_request_that_is_accepted_and_not_executed_stays, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_low_water_mark_follows_checkpoints_at_different_numbers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_member_that_is_stuck_gets_checkpoints_at_one_number, set_up, tear_down),
        cmocka_unit_test_setup_teardown(it_gets_them_while_the_group_works, set_up, tear_down),
        cmocka_unit_test_setup_teardown(it_gets_them_when_the_primary_dies_too, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_adoption_keeps_the_accepted_requests_of_later_numbers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_liar_moves_no_mark_and_gives_no_state, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_liar_that_claims_to_be_ahead_is_not_waited_for, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_member_alone_in_a_view_change_names_the_primary_of_the_others, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_lying_primary_cannot_replace_what_lies_before_its_view, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_decided_number_is_not_accepted_on_the_word_of_the_primary, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nor_because_the_same_value_once_prepared_here, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_restarted_member_knows_which_numbers_were_decided, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_request_accepted_far_ahead_does_not_keep_the_log_of_an_idle_group, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_low_water_mark_moves_to_a_regular_number_without_equal_checkpoints, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_liar_gets_few_records_for_many_statuses, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_liar_gets_few_records_for_many_checkpoints, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_log_is_cut_in_the_middle_of_the_backlog, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_request_that_the_backlog_lacks_is_fetched, set_up, tear_down),
        cmocka_unit_test_setup_teardown(many_requests_of_the_window_are_fetched_before_the_state_is_here, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_recovery_ends_when_the_backlog_is_executed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(late_timers_do_not_delay_the_fetch_of_a_newer_checkpoint, set_up, tear_down),
        cmocka_unit_test_setup_teardown(late_timers_do_not_make_a_new_primary_miss_its_view, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
