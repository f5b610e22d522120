/* What cohorts do under both of their protocols. AC1 to AC5: Bernstein, Hadzilacos and Goodman 1987, section 7.3. */
#include "lessons/commit/paxos_commit.h"
#include "lessons/commit/three_phase_commit.h"

#include "lessons/commit/cohort_testing.h"

static const struct protocol *protocol;

static const char *answer(uint32_t node, uint64_t number)
{
    assert_non_null(driver_answer(&group, node, number));
    return driver_answer(&group, node, number)->text;
}

static void assert_executed(uint64_t count)
{
    assert_null(group.failed);
    for (uint32_t node = 1; node <= group.member_count; node++) {
        assert_int_equal(driver_member(&group, node)->index, count);
        assert_memory_equal(driver_member(&group, node)->state, driver_member(&group, 1)->state, sizeof(uint64_t));
    }
}

static void all_yes_commits_everywhere(void **state) /* AC4 */
{
    (void)state;
    for (uint32_t members = 1; members <= 6; members++) {
        begin(protocol, members, 0);
        for (uint32_t node = 1; node <= members; node++) {
            ask(node, 1, "a");
            assert_string_equal(answer(node, 1), "+OK\r\n");
        }
        assert_executed(members);
    }
}

static void one_no_aborts_everywhere(void **state) /* AC3 */
{
    (void)state;
    begin(protocol, 3, 0);
    ask(1, 1, "!3");
    assert_string_equal(answer(1, 1), "ABORTED transaction 1: a participant voted no: ERR no ");
    ask(1, 2, "!1");
    assert_string_equal(answer(1, 2), "ABORTED transaction 2: a participant voted no: ERR no ");
    assert_all(COHORT_ABORT);
    ask(2, 1, "a");
    assert_executed(1);
}

static void nobody_is_told_before_ready_is_stored(void **state) /* AC-D */
{
    (void)state;
    for (uint32_t members = 1; members <= 3; members++) {
        begin(protocol, members, 0);
        stage.stalls[members] = COHORT_READY;
        ask(1, 1, "a");
        pass(LONG_MS);
        assert_false(stage.executed);
    }
}

static void two_at_once_both_abort(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    driver_request(&group, 1, 1, OP_ANY, span_string("a"));
    ask(2, 1, "b");
    assert_string_equal(answer(1, 1), "ABORTED transaction 1: it met another one, try again");
    assert_string_equal(answer(2, 1), answer(1, 1));
    assert_all(COHORT_ABORT);
    ask(3, 1, "c");
    assert_executed(1);
}

/* Who is asked in INIT aborts durably, or the request that it missed could still commit. */
static void a_late_vote_request_is_refused(void **state) /* AC1 */
{
    (void)state;
    begin(protocol, 3, 0);
    lose(COHORT_VOTE_REQUEST, 1, 3);
    ask(1, 1, "a");
    driver_crash(&group, 1);
    pass(400);
    assert_all(COHORT_ABORT);
    restart(3);
    heal();
    driver_receive(&group, stage.last_lost[COHORT_VOTE_REQUEST]);
    settle();
    assert_all(COHORT_ABORT);
}

/* However many transactions have aborted since, and with nothing kept of them. */
static void who_was_away_learns_from_any_later_standing(void **state) /* AC5 */
{
    (void)state;
    for (int commits = 0; commits <= 1; commits++) {
        begin(protocol, 3, 0);
        lose(commits ? COHORT_GLOBAL_COMMIT : COHORT_GLOBAL_ABORT, ANY, 3);
        ask(1, 1, commits ? "a" : "!2");
        assert_true(cohort_is_prepared(member(3)));
        driver_crash(&group, 3);
        for (uint64_t number = 2; number <= 4; number++) {
            ask(1, number, "b");
            pass(400);
        }
        assert_string_equal(answer(1, 4), "ABORTED transaction 4: not all votes came in time");
        heal();
        restart(3);
        settle();
        assert_executed((uint64_t)commits);
    }
}

static void checkpoints_keep_what_is_committed_and_what_is_prepared(void **state) /* AC-D */
{
    (void)state;
    begin(protocol, 3, 0);
    for (uint64_t number = 1; number <= 150; number++)
        ask(1, number, number % 3 == 0 ? "a" : "b");
    lose(COHORT_GLOBAL_COMMIT, ANY, 3);
    ask(1, 151, "c");
    assert_int_equal(driver_member(&group, 3)->checkpoints, 2);
    const struct event_stored stored = {.position = member(3)->log.stored, .room_bytes = 1, .cut = 1};
    driver_event(&group, 3, (struct event){.kind = EVENT_STORED, .stored = stored});
    settle();
    assert_int_equal(driver_member(&group, 3)->checkpoints, 3);
    for (uint32_t node = 1; node <= 3; node++)
        restart(node);
    assert_true(cohort_is_prepared(member(3)));
    settle();
    assert_executed(151);
}

static void requests_wait_once_and_within_bounds(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    stage.stalls[1] = COHORT_READY;
    for (uint64_t number = 1; number <= COMMIT_QUEUE_MAX + 1; number++)
        ask(1, number, "a");
    ask(1, 2, "a");
    assert_string_equal(answer(1, COMMIT_QUEUE_MAX + 1), "BUSY too many transactions wait at this member");
    stage.stalls[1] = COHORT_INIT;
    settle();
    assert_executed(COMMIT_QUEUE_MAX);
    static char large[COMMIT_BYTES_MAX];
    memset(large, 'x', sizeof large - 1);
    ask(2, 1, large);
    assert_non_null(strstr(answer(2, 1), "TOOLARGE"));
}

static void a_full_log_and_a_lost_disk_promise_nothing(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    driver_member(&group, 3)->full = true;
    ask(1, 1, "a");
    pass(400);
    ask(3, 1, "a");
    assert_non_null(strstr(answer(3, 1), "BUSY"));
    assert_int_equal(member(3)->log.written, 0);
    driver_crash(&group, 3);
    driver_member(&group, 3)->full = false;
    driver_restart(&group, 3, START_AMNESIAC);
    ask(1, 2, "a");
    pass(400);
    ask(3, 2, "a");
    assert_non_null(strstr(answer(3, 2), "UNAVAILABLE"));
    assert_non_null(strstr(answer(1, 2), "ABORTED"));
    assert_executed(0);
}

static void nonsense_from_a_peer_is_dropped(void **state)
{
    (void)state;
    static const struct cohort_standing nonsense[] = {{.number = UINT64_MAX, .coordinator = 1, .state = COHORT_ABORT},
                                                      {.number = 1, .coordinator = 9, .state = COHORT_ABORT},
                                                      {.number = 1, .coordinator = 1, .state = COHORT_STATES}};
    begin(protocol, 3, 0);
    for (size_t i = 0; i < sizeof nonsense / sizeof nonsense[0]; i++) {
        const struct event_message message = {.from.node = 1, .type = COHORT_GLOBAL_ABORT, .body = &nonsense[i]};
        driver_event(&group, 2, (struct event){.kind = EVENT_MESSAGE, .message = message});
        assert_int_equal(member(2)->standing.number, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_yes_commits_everywhere),
        cmocka_unit_test(one_no_aborts_everywhere),
        cmocka_unit_test(nobody_is_told_before_ready_is_stored),
        cmocka_unit_test(two_at_once_both_abort),
        cmocka_unit_test(a_late_vote_request_is_refused),
        cmocka_unit_test(who_was_away_learns_from_any_later_standing),
        cmocka_unit_test(checkpoints_keep_what_is_committed_and_what_is_prepared),
        cmocka_unit_test(requests_wait_once_and_within_bounds),
        cmocka_unit_test(a_full_log_and_a_lost_disk_promise_nothing),
        cmocka_unit_test(nonsense_from_a_peer_is_dropped),
    };
    protocol = &three_phase_commit_protocol;
    int failed = cmocka_run_group_tests_name("three-phase-commit", tests, NULL, NULL);
    protocol = &paxos_commit_protocol;
    return failed + cmocka_run_group_tests_name("paxos-commit", tests, NULL, NULL);
}
