/* Paxos Commit, by Gray and Lamport 2006, whose sections are cited. Node 1 coordinates. What it shares with three-phase
 * commit is in cohort_test.c. */
#include "lessons/commit/paxos_commit.h"

#include "lessons/commit/cohort_testing.h"

static const struct protocol *const protocol = &paxos_commit_protocol;

/* Section 4.3: N(F+3)-3 messages. Section 5: with F = 0 those of two-phase commit, 3N-3. */
static void messages_are_as_counted(void **state)
{
    (void)state;
    for (uint32_t n = 1; n <= 9; n++) {
        begin(protocol, n, 0);
        ask(1, 1, "a");
        pass(1000);
        assert_all(COHORT_COMMIT);
        uint32_t messages = 0;
        for (unsigned type = 0; type < PAXOS_COMMIT_MESSAGES; type++)
            messages += stage.arrived[type];
        assert_int_equal(messages, n * ((n - 1) / 2 + 3) - 3);
    }
}

/* Section 4.2: it makes progress while F+1 acceptors work. The decision is lost, and any set of the others dies with
 * the coordinator. Of four members the last is no acceptor. */
static void a_majority_of_acceptors_finds_the_decision(void **state)
{
    (void)state;
    for (uint32_t n = 2; n <= 5; n++) {
        for (uint32_t dead = 1; dead + 1 < 1u << n; dead += 2) {
            begin(protocol, n, 0);
            lose(COHORT_GLOBAL_COMMIT, 1, ANY);
            ask(1, 1, "a");
            uint32_t faults = (n - 1) / 2, acceptors_down = 0;
            for (uint32_t place = 0; place < n; place++) {
                if ((dead >> place & 1) != 0)
                    driver_crash(&group, place + 1);
                acceptors_down += (dead >> place & 1) != 0 && place <= 2 * faults;
            }
            pass(LONG_MS);
            assert_all(acceptors_down <= faults ? COHORT_COMMIT : COHORT_READY);
        }
    }
}

/* Section 4.2: in an instance of which nothing is reported, a new leader proposes "aborted". */
static void a_vote_that_no_acceptor_reports_is_aborted(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    lose(COHORT_VOTE_COMMIT, 3, ANY);
    ask(1, 1, "a");
    driver_crash(&group, 3);
    pass(200);
    assert_all(COHORT_ABORT);
    restart(3);
    settle();
    assert_all(COHORT_ABORT);
}

/* Section 4.2: one instance for each vote. No acceptor has them all. */
static void instances_are_chosen_apart(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    lose(COHORT_VOTE_COMMIT, 2, ANY);
    lose(COHORT_VOTE_COMMIT, 1, ANY);
    lose(COHORT_VOTE_COMMIT, 3, 2);
    ask(1, 1, "a");
    driver_crash(&group, 3);
    pass(200);
    assert_all(COHORT_COMMIT);
}

static void a_blocked_leader_writes_nothing(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    isolate(1);
    ask(1, 1, "a");
    pass(400);
    uint64_t written = member(1)->log.written;
    pass(LONG_MS);
    assert_true(member(1)->blocked);
    assert_int_equal(member(1)->log.written, written);
    heal();
    pass(200);
    assert_all(COHORT_ABORT);
}

static void coordinator_dies_with_its_commit(void)
{
    lose(COHORT_GLOBAL_COMMIT, 1, ANY);
    ask(1, 1, "a");
    driver_crash(&group, 1);
    pass(LONG_MS);
}

/* Section 4.1, phase 2a: the leader proposes what was reported. */
static void reports_bind_the_next_leader(void **state)
{
    (void)state;
    assert_needs(PAXOS_COMMIT_REPORTS_IGNORED, protocol, coordinator_dies_with_its_commit);
}

static void acceptor_loses_its_last_write(void)
{
    lose(COHORT_VOTE_COMMIT, 3, 2);
    lose(COHORT_GLOBAL_COMMIT, 1, ANY);
    ask(1, 1, "a");
    stage.stalls[2] = COHORT_READY;
    heal();
    lose(COHORT_GLOBAL_COMMIT, 1, ANY);
    driver_receive(&group, stage.last_lost[COHORT_VOTE_COMMIT]);
    settle();
    driver_crash(&group, 1);
    restart(2);
    pass(LONG_MS);
}

/* Node 2 alone knows all votes. Node 3 promises a high ballot of node 1 and loses that write; then it has the commit
 * chosen in a lower ballot, and loses the decision; then the proposal of node 1 reaches it. */
static void acceptor_loses_its_promise(void)
{
    lose(EVERY_TYPE, ANY, 1);
    ask(1, 1, "a");
    isolate(1);
    restart(1);
    settle();
    restart(1);
    settle();
    stage.stalls[3] = COHORT_READY;
    heal();
    isolate(2);
    lose(PAXOS_COMMIT_ACCEPT, 1, 3);
    pass(200);
    heal();
    isolate(1);
    lose(COHORT_GLOBAL_COMMIT, 3, ANY);
    restart(3);
    stage.stalls[3] = COHORT_COMMIT;
    settle();
    driver_crash(&group, 2);
    heal();
    restart(3);
    pass(LONG_MS);
}

/* Section 4.1: an acceptor records its state in stable storage before it sends. */
static void acceptors_store_before_they_answer(void **state)
{
    (void)state;
    assert_needs(PAXOS_COMMIT_ACCEPT_NOT_STORED, protocol, acceptor_loses_its_last_write);
    assert_needs(PAXOS_COMMIT_PROMISE_NOT_STORED, protocol, acceptor_loses_its_promise);
}

static void coordinator_alone_has_all_votes(void)
{
    lose(EVERY_TYPE, 1, ANY);
    stage.lost[1][2] &= ~(1u << COHORT_VOTE_REQUEST);
    stage.lost[1][3] &= ~(1u << COHORT_VOTE_REQUEST);
    ask(1, 1, "a");
    driver_crash(&group, 1);
    pass(LONG_MS);
}

/* Section 4.1: any two majorities share an acceptor. */
static void a_minority_chooses_nothing(void **state)
{
    (void)state;
    assert_needs(PAXOS_COMMIT_QUORUM_TOO_SMALL, protocol, coordinator_alone_has_all_votes);
}

/* Section 4.1, phase 2b: an acceptor that has promised takes no proposal of a lower ballot, and so no late vote. */
static void a_late_vote_is_not_accepted(void **state)
{
    (void)state;
    begin(protocol, 3, 0);
    lose(COHORT_VOTE_COMMIT, 1, 2);
    lose(PAXOS_COMMIT_PREPARE, ANY, ANY);
    ask(1, 1, "a");
    pass(400);
    assert_int_equal(member(2)->standing.epoch, 1);
    heal();
    driver_receive(&group, stage.last_lost[COHORT_VOTE_COMMIT]);
    settle();
    assert_int_equal(stage.arrived[PAXOS_COMMIT_ACCEPTED], 0);
    assert_int_equal(member(2)->standing.epoch, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_are_as_counted),
        cmocka_unit_test(a_majority_of_acceptors_finds_the_decision),
        cmocka_unit_test(a_vote_that_no_acceptor_reports_is_aborted),
        cmocka_unit_test(instances_are_chosen_apart),
        cmocka_unit_test(a_blocked_leader_writes_nothing),
        cmocka_unit_test(reports_bind_the_next_leader),
        cmocka_unit_test(acceptors_store_before_they_answer),
        cmocka_unit_test(a_minority_chooses_nothing),
        cmocka_unit_test(a_late_vote_is_not_accepted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
