/* PBFT and members that lost their disks: they vote again where they cannot contradict themselves, and not before
 * (pbft_recover.c). */
#include "lessons/pbft/pbft_testing.h"

static void ask(uint64_t number, const char *what)
{
    for (uint32_t node = 1; node <= MEMBERS; node++)
        driver_client_request(driver, node, CLIENT, 1, number, OP_ADD, span_string(what));
}

static const int64_t SOON_NS = 10 * 50 * NS_PER_MS; /* heartbeats */

static void forget(uint32_t node)
{
    driver_crash(driver, node);
    driver_lose_disk(driver, node);
    driver_restart(driver, node, START_AMNESIAC);
}

/* Votes of member 3, by the view that they are of. */
static uint32_t votes_of_3[8];
static uint32_t silent; /* node; 0: nobody */

static bool watch_3(struct driver *of, const struct driver_message *message)
{
    (void)of;
    bool vote = message->type == PBFT_PRE_PREPARE || message->type == PBFT_PREPARE || message->type == PBFT_COMMIT;
    if (vote && message->from == 3 && load_u64(message->bytes.data) < 8)
        votes_of_3[load_u64(message->bytes.data)]++;
    return message->from == silent || message->to == silent;
}

/* A checkpoint may be on disk before the records are that were stored with it: what the member promised must be behind
 * it all the same. */
static void a_checkpoint_that_is_ahead_of_the_log_loses_no_promise(void **state)
{
    (void)state;
    begin_short(0);
    silent = 1;
    driver->lose = watch_3;
    ask(1, "a");
    driver_advance(driver, 10 * NS_PER_S); /* to a view without member 1 */
    uint64_t view = pbft_view(pbft_of(3));
    assert_true(view > 1);
    silent = 0;
    for (uint64_t i = 2; i <= 20; i++) { /* until no request of before is kept */
        ask(i, "a");
        driver_advance(driver, 100 * NS_PER_MS);
    }
    uint32_t checkpoints = driver_member(driver, 3)->checkpoints;
    driver->manual_sync = true;
    for (uint64_t i = 21; driver_member(driver, 3)->checkpoints == checkpoints; i++) {
        assert_true(i < 40);
        ask(i, "a");
        for (uint32_t turn = 0; turn < 40; turn++)
            for (uint32_t node = 1; node <= MEMBERS; node++) {
                if (node != 3)
                    driver_sync(driver, node);
                driver_turn(driver, node, 100);
            }
    }
    driver_crash(driver, 3);
    driver_restart(driver, 3, START_RESTARTED);
    assert_false(pbft_of(3)->forgot);
    assert_int_equal(pbft_view(pbft_of(3)), view);
    assert_true(chain_of(3).count > 20);
    /* Were they gone, it would know that it may have promised something. */
    driver_crash(driver, 3);
    driver_member(driver, 3)->keep_from = driver_member(driver, 3)->last_position + 1;
    driver_restart(driver, 3, START_RESTARTED);
    assert_true(pbft_of(3)->forgot);
    driver->manual_sync = false;
    driver_advance(driver, 30 * NS_PER_S);
    assert_false(pbft_of(3)->forgot);
    assert_null(driver->failed);
}

static void who_forgot_votes_again_in_a_later_view(void **state)
{
    (void)state;
    begin_short(0);
    for (uint64_t i = 1; i <= 20; i++) {
        ask(i, "a");
        driver_advance(driver, 20 * NS_PER_MS);
    }
    forget(3);
    memset(votes_of_3, 0, sizeof votes_of_3);
    silent = 0;
    driver->lose = watch_3;
    driver_turn(driver, 3, 0);
    assert_true(pbft_of(3)->forgot);
    driver_advance(driver, SOON_NS);
    assert_false(pbft_of(3)->forgot);
    assert_int_equal(pbft_of(3)->vote_from, 2);
    assert_int_equal(pbft_view(pbft_of(3)), 1);
    assert_int_equal(chain_of(3).count, 20);
    for (uint64_t i = 21; i <= 30; i++) {
        ask(i, "a");
        driver_advance(driver, 20 * NS_PER_MS);
    }
    assert_int_equal(votes_of_3[1], 0);
    struct member_status status;
    pbft_protocol.status(pbft_of(3), &status);
    assert_string_equal(status.role, "refilled"); /* `lockstep doctor` relies on it */
    /* And now it is needed. */
    silent = 1;
    ask(31, "b");
    driver_advance(driver, 10 * NS_PER_S);
    assert_int_equal(votes_of_3[1], 0);
    assert_true(votes_of_3[2] + votes_of_3[3] > 0);
    for (uint32_t node = 2; node <= MEMBERS; node++)
        assert_int_equal(chain_of(node).count, 31);
    assert_null(driver->failed);
}

/* Before the group's level tells how far votes reach, numbers decide. */
static void where_reach_is_not_told_the_low_water_mark_decides(void **state)
{
    (void)state;
    begin_short(0);
    driver->level = LEVEL_OLDEST;
    for (uint64_t i = 1; i <= 20; i++) {
        ask(i, "a");
        driver_advance(driver, 20 * NS_PER_MS);
    }
    forget(3);
    driver_advance(driver, 20 * NS_PER_S);
    assert_false(pbft_of(3)->forgot);
    assert_int_equal(pbft_of(3)->recovery_bound, 16 + 2 * 16); /* the newest checkpoint, and twice the window */
    assert_true(pbft_of(3)->stable.number >= pbft_of(3)->recovery_bound);
    assert_int_equal(pbft_of(3)->vote_from, 2);
    assert_null(driver->failed);
}

/* A primary that comes back empty does not let others wait for what it cannot do. */
static void a_primary_that_forgot_asks_for_the_next_view(void **state)
{
    (void)state;
    begin_short(0);
    ask(1, "a");
    driver_advance(driver, 100 * NS_PER_MS);
    forget(1);
    driver_advance(driver, SOON_NS);
    for (uint32_t node = 1; node <= MEMBERS; node++)
        assert_int_equal(pbft_view(pbft_of(node)), 2);
    ask(2, "b");
    driver_advance(driver, SOON_NS);
    assert_all_have(2);
}

/* What it learnt of itself it knows after a restart. */
static void a_restart_does_not_make_it_vote_earlier(void **state)
{
    (void)state;
    begin_short(0);
    forget(3);
    driver_advance(driver, 20 * NS_PER_S);
    assert_false(pbft_of(3)->forgot);
    driver_crash(driver, 3);
    driver_restart(driver, 3, START_RESTARTED);
    assert_false(pbft_of(3)->forgot);
    assert_int_equal(pbft_of(3)->vote_from, 2);
    memset(votes_of_3, 0, sizeof votes_of_3);
    driver->lose = watch_3;
    silent = 0;
    ask(1, "a");
    driver_advance(driver, 2 * NS_PER_S);
    assert_int_equal(chain_of(3).count, 1);
    assert_int_equal(votes_of_3[1], 0);
}

static bool lose_all(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->type != PBFT_RECOVERY_MARKS;
}

/* An answer that was meant for an earlier life says too little. */
static void answers_to_an_earlier_question_do_not_count(void **state)
{
    (void)state;
    for (uint64_t wrong = 0; wrong <= 1; wrong++) {
        begin_short(0);
        forget(3);
        driver->lose = lose_all;
        for (uint32_t from = 1; from <= MEMBERS; from++) {
            if (from == 3)
                continue;
            uint8_t *bytes = heap_alloc_zero(driver->heap, 24);
            store_u64(bytes, pbft_of(3)->nonce + wrong);
            store_u64(bytes + 8, 1);
            driver->messages[driver->message_count++] = (struct driver_message){
                .from = from, .to = 3, .incarnation = 1, .type = PBFT_RECOVERY_MARKS, .bytes = {bytes, 24}};
        }
        driver_advance(driver, 10 * NS_PER_MS);
        assert_int_equal(pbft_of(3)->recovery_bound != 0, wrong == 0);
    }
}

/* COMMITs reach member 2 alone, and 4 hears nothing. */
static bool lose_commits_and_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    bool commit = message->type == PBFT_COMMIT || message->type == PBFT_COMMITTED;
    return (commit && message->to != 2) || message->to == 4 || message->from == 4;
}

static bool lose_2(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->to == 2 || message->from == 2;
}

/* 2 executed what 1 and 3 prepared; these forget one after the other. Who forgot counts as faulty until it knows, so
 * the second is one too many, and nothing may happen; without the rule another request takes the number. */
static void two_that_forget_one_after_the_other_undo_nothing(void **state)
{
    (void)state;
    for (uint32_t broken = 0; broken <= 1; broken++) {
        begin_short(broken != 0 ? PBFT_ABLATION_VOTE_FORGOTTEN : 0);
        driver->lose = lose_commits_and_4;
        ask(1, "a");
        driver_advance(driver, 40 * NS_PER_MS);
        assert_int_equal(chain_of(2).count, 1);
        assert_int_equal(chain_of(1).count, 0);
        forget(3);
        driver_advance(driver, NS_PER_S);
        driver->lose = lose_2;
        forget(1);
        for (uint32_t node = 1; node <= MEMBERS; node++)
            driver_client_request(driver, node, CLIENT + 1, 1, 1, OP_ADD, span_string("b"));
        driver_advance(driver, 20 * NS_PER_S);
        bool undone = chain_of(4).count > 0 && chain_of(4).digest != chain_of(2).digest;
        assert_int_equal(undone, broken);
    }
}

/* Nobody but 3 is told what was committed. */
static bool lose_commits(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return (message->type == PBFT_COMMIT || message->type == PBFT_COMMITTED) && message->to != 3;
}

/* Neither that nor anything else is agreed on. */
static bool lose_votes(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->type >= PBFT_PRE_PREPARE && message->type <= PBFT_COMMITTED;
}

/* 2 executed what 1 and 3 prepared. 3 loses its disk and counts again; then 1, which lies from now on, says that
 * nothing ever happened, and 2 is cut off. What keeps another request from that number is the word of 3 alone; so it
 * must not count before it can give it. */
static void who_counts_again_speaks_for_what_it_had_prepared(void **state)
{
    (void)state;
    static const struct {
        bool unfilled, counts, undone;
        uint32_t ablation;
    } cases[] = {{false, true, false, 0}, {true, false, false, 0}, {true, true, true, PBFT_ABLATION_COUNT_UNFILLED}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin_short(cases[i].ablation);
        driver->lose = lose_commits_and_4;
        for (uint32_t node = 1; node <= 3; node++)
            driver_client_request(driver, node, CLIENT, 1, 1, OP_ADD, span_string("a"));
        driver_advance(driver, 40 * NS_PER_MS);
        assert_int_equal(chain_of(2).count, 1);
        driver->lose = cases[i].unfilled ? lose_votes : lose_commits;
        forget(3);
        driver_advance(driver, cases[i].unfilled ? 150 * NS_PER_MS : 3 * NS_PER_S);
        assert_int_equal(!pbft_of(3)->forgot, cases[i].counts);
        assert_int_equal(chain_of(4).count, 0);
        driver->lose = lose_2;
        driver_crash(driver, 1);
        driver_lose_disk(driver, 1);
        driver_restart(driver, 1, START_FIRST);
        for (uint32_t node = 1; node <= MEMBERS; node++)
            driver_client_request(driver, node, CLIENT + 1, 1, 1, OP_ADD, span_string("b"));
        driver_advance(driver, 20 * NS_PER_S);
        assert_int_equal(chain_of(4).first == 'b', cases[i].undone);
        if (cases[i].unfilled)
            continue;
        driver->lose = NULL;
        driver_advance(driver, 20 * NS_PER_S);
        assert_true(chain_of(4).count > 1 && chain_of(4).first == 'a');
        assert_int_equal(chain_of(4).digest, chain_of(2).digest);
    }
}

/* Links or liars may let it become one state after the other for which only k+1 vouch. What it says and stores of
 * checkpoints begins with the low water mark all the same: its votes lie above that. */
static void the_low_water_mark_is_never_pushed_out(void **state)
{
    (void)state;
    begin_short(0);
    struct pbft *self = driver_member(driver, 3)->self;
    for (uint64_t number = 8; number <= 48; number += 8) {
        struct effect list[8];
        uint8_t scratch[8 * EFFECT_SCRATCH_SIZE_MAX];
        struct effects out = {.list = list, .capacity = 8, .scratch = scratch, .scratch_size = sizeof scratch};
        const struct pbft_mark mark = {number, number, {.size = number}};
        self->executed = number;
        pbft_mark_hold(self, &mark, &out);
        assert_int_equal(self->stable.number, 0);
        assert_int_equal(self->marks[0].number, 0);
        assert_int_equal(self->marks[self->mark_count - 1].number, number);
    }
}

/* One whose VIEW-CHANGE helped a view to begin lost its disk, so a member that missed the NEW-VIEW can not believe it any
 * more, nor hear that VIEW-CHANGE; who is active there wanted the view all the same. */
static void who_is_active_in_a_view_wanted_it(void **state)
{
    (void)state;
    begin_short(0);
    struct pbft *self = driver_member(driver, 3)->self;
    self->view = 2;
    self->active = false;
    for (uint32_t status_of = 0; status_of < 2; status_of++) {
        struct effect list[2];
        struct effects out = {.list = list, .capacity = 2};
        assert_int_equal(self->deadline_ns, INT64_MAX);
        self->peers[status_of].view = 2;
        pbft_view_wanted(self, &out);
    }
    assert_true(self->deadline_ns < INT64_MAX);
}

static bool lose_answers_and_1(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->type == PBFT_RECOVERY_REACH || (message->from == 1 && message->type == PBFT_PRE_PREPARE);
}

/* The primary of view 1 orders nothing, and that of view 2 has not found out yet how much it forgot. */
static void nobody_waits_for_the_view_of_a_primary_that_forgot(void **state)
{
    (void)state;
    begin_short(0);
    driver->lose = lose_answers_and_1;
    forget(2);
    ask(1, "a");
    driver_advance(driver, 100 * NS_PER_MS);
    driver_advance(driver, pbft_patience_ns(pbft_of(3)) + SOON_NS);
    assert_true(pbft_of(2)->forgot);
    assert_int_equal(pbft_view(pbft_of(3)), 3);
    assert_int_equal(chain_of(3).count, 1);
    assert_null(driver->failed);
}

static bool lose_checkpoints(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->type == PBFT_CHECKPOINT && message->to != 3;
}

/* The low water mark of 3 rests on extra checkpoints of 1, 2 and 3. Member 2 loses its own, and is filled from the
 * votes of the others. Then 1 dies, and a view can only begin at a mark that two of the rest have reached. */
static void who_counts_again_has_a_checkpoint_for_those_that_it_lost(void **state)
{
    (void)state;
    begin_short(0);
    driver->lose = lose_checkpoints;
    for (uint64_t i = 1; i <= 5; i++) {
        ask(i, "a");
        driver_advance(driver, 20 * NS_PER_MS);
    }
    for (uint32_t node = 1; node <= 3; node++)
        pbft_cut_asked(pbft_of(node), 1);
    driver_advance(driver, SOON_NS);
    assert_int_equal(pbft_stable(pbft_of(3)), 5);
    forget(2);
    driver_advance(driver, SOON_NS);
    assert_false(pbft_of(2)->forgot);
    silent = 1;
    driver->lose = watch_3;
    for (uint32_t node = 2; node <= MEMBERS; node++)
        driver_client_request(driver, node, CLIENT, 1, 6, OP_ADD, span_string("b"));
    driver_advance(driver, 5 * NS_PER_S);
    for (uint32_t node = 2; node <= MEMBERS; node++)
        assert_int_equal(chain_of(node).count, 6);
    assert_null(driver->failed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_checkpoint_that_is_ahead_of_the_log_loses_no_promise, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_forgot_votes_again_in_a_later_view, set_up, tear_down),
        cmocka_unit_test_setup_teardown(where_reach_is_not_told_the_low_water_mark_decides, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_primary_that_forgot_asks_for_the_next_view, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_counts_again_speaks_for_what_it_had_prepared, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_restart_does_not_make_it_vote_earlier, set_up, tear_down),
        cmocka_unit_test_setup_teardown(answers_to_an_earlier_question_do_not_count, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_low_water_mark_is_never_pushed_out, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_is_active_in_a_view_wanted_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(two_that_forget_one_after_the_other_undo_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nobody_waits_for_the_view_of_a_primary_that_forgot, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_counts_again_has_a_checkpoint_for_those_that_it_lost, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
