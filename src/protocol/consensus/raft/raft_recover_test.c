/* Members that forgot what they promised (raft_recover.c), and damaged disks. */
#include "protocol/consensus/raft/raft_testing.h"

static struct driver driver;

static void begin(uint32_t ablations)
{
    replica_create(&driver, 3, 1, ablations);
    replica_begin_with(&driver, 0);
    replica_update(&driver, 0, 3);
    driver_pump(&driver);
    driver_run(&driver, 30);
}

static void end(void)
{
    driver_close(&driver);
}

static bool recovering(uint32_t place)
{
    return replica_raft(&driver, place)->common.recovering;
}

/* It says nothing of weight, and is filled; then it counts again. */
static void forgetful_member_is_filled_first(void **state)
{
    (void)state;
    begin(0);
    replica_wipe(&driver, 2);
    replica_isolate(&driver, 2, true);
    replica_start(&driver, 2, START_AMNESIAC);
    assert_true(recovering(2));
    struct member_status status;
    raft_protocol.status(replica_raft(&driver, 2), &status);
    assert_false(status.voter);
    replica_isolate(&driver, 2, false);
    driver_run(&driver, 150);
    assert_false(recovering(2));
    assert_int_equal(driver.members[2].index, 4);
    assert_int_equal(replica_raft(&driver, 2)->voted_for, 1); /* whom it may have voted for */
    assert_true(replica_raft(&driver, 0)->common.peers.list[2].voter);
    end();
}

/* The reason: node 3 acknowledged an entry together with the leader. It forgets it, the leader goes, and nodes 2 and 3
 * would elect a leader without the entry. The mutant does so. */
static void forgotten_acknowledgement_does_not_lose_an_entry(void **state)
{
    (void)state;
    for (uint32_t ablated = 0; ablated < 2; ablated++) {
        begin(ablated ? RAFT_ABLATION_AMNESIAC_VOTES : 0);
        replica_isolate(&driver, 1, true);
        replica_update(&driver, 0, 2);
        driver_pump(&driver);
        assert_int_equal(driver.members[0].index, 6);
        replica_crash(&driver, 0);
        replica_wipe(&driver, 2);
        replica_isolate(&driver, 1, false);
        replica_start(&driver, 2, START_AMNESIAC);
        driver_run(&driver, 1000);
        assert_int_equal(replica_leader(&driver), ablated ? 1 : -1);
        if (ablated) {
            replica_update(&driver, 1, 4);
            driver_pump(&driver);
        } else {
            replica_start(&driver, 0, START_RESTARTED); /* with it everybody can answer, and all goes on */
            driver_run(&driver, 1000);
            assert_false(recovering(2));
            assert_true(driver.members[2].index >= 6);
        }
        assert_int_equal(replicas.violated, ablated);
        end();
    }
}

/* All others have to answer: the silent one may be the one that knows the highest term. */
static void everybody_must_answer(void **state)
{
    (void)state;
    begin(0);
    replica_crash(&driver, 1);
    replica_wipe(&driver, 2);
    replica_start(&driver, 2, START_AMNESIAC);
    driver_run(&driver, 100);
    assert_true(recovering(2));
    const struct raft_recover_ack old = {.nonce = driver.members[2].incarnation - 1, .term = 1};
    replica_inject(&driver, 1, 2, 1, RAFT_RECOVER_ACK, &old);
    assert_int_equal(replica_raft(&driver, 2)->common.refill.answers, 1);
    replica_start(&driver, 1, START_RESTARTED);
    driver_run(&driver, 1500);
    assert_false(recovering(2));
    assert_true(replica_leader(&driver) >= 0);
    end();
}

/* It must have what the leader had when it answered, not what an APPEND from before the loss says. */
static void target_is_the_leaders_index_after_the_loss(void **state)
{
    (void)state;
    begin(0);
    driver.level = LEVEL_OLDEST;
    replica_wipe(&driver, 2);
    replica_isolate(&driver, 2, true);
    replica_start(&driver, 2, START_AMNESIAC);
    driver_drop_all(&driver);
    const uint64_t nonce = driver.members[2].incarnation;
    const struct raft_recover_ack leader = {.nonce = nonce, .term = 1, .last = 4, .leads = 1};
    const struct raft_recover_ack other = {.nonce = nonce, .term = 1, .last = 4};
    replica_inject(&driver, 0, 2, 1, RAFT_RECOVER_ACK, &leader);
    replica_inject(&driver, 1, 2, 1, RAFT_RECOVER_ACK, &other);
    const struct raft_append late = {.term = 1, .last = 0};
    replica_inject(&driver, 0, 2, 1, RAFT_APPEND, &late);
    assert_true(recovering(2));
    assert_int_equal(replica_raft(&driver, 2)->common.refill.target, 4);
    replica_isolate(&driver, 2, false);
    driver_run(&driver, 100);
    assert_false(recovering(2));
    end();
}

/* A leader of a term below the highest known cannot fill it: it may have been deposed already. */
static void leader_of_a_lower_term_does_not_fill(void **state)
{
    (void)state;
    begin(0);
    driver.level = LEVEL_OLDEST;
    replica_wipe(&driver, 2);
    replica_isolate(&driver, 2, true);
    replica_start(&driver, 2, START_AMNESIAC);
    const struct raft_recover_ack ack = {.nonce = driver.members[2].incarnation, .term = 5};
    replica_inject(&driver, 0, 2, 1, RAFT_RECOVER_ACK, &ack);
    replica_inject(&driver, 1, 2, 1, RAFT_RECOVER_ACK, &ack);
    struct raft_append append = {.term = 4, .last = 0};
    replica_inject(&driver, 0, 2, 1, RAFT_APPEND, &append);
    assert_true(recovering(2));
    append.term = 5;
    replica_inject(&driver, 1, 2, 1, RAFT_APPEND, &append);
    assert_false(recovering(2));
    end();
}

/* Who knew the highest term may have lost its own disk since, so that nobody else hears of it: the member brings it to
 * the leader, which is elected anew. */
static void the_highest_term_is_taken_to_the_leader(void **state)
{
    (void)state;
    begin(0);
    replica_wipe(&driver, 2);
    replica_isolate(&driver, 2, true);
    replica_start(&driver, 2, START_AMNESIAC);
    struct raft_recover_ack ack = {.nonce = driver.members[2].incarnation, .term = 1};
    replica_inject(&driver, 0, 2, 1, RAFT_RECOVER_ACK, &ack);
    ack.term = 5;
    replica_inject(&driver, 1, 2, 1, RAFT_RECOVER_ACK, &ack);
    replica_isolate(&driver, 2, false);
    driver_run(&driver, 1000);
    assert_false(recovering(2));
    assert_true(replica_leader(&driver) >= 0);
    assert_true(replica_raft(&driver, 0)->term > 5);
    end();
}

static void recovery_survives_restarts(void **state)
{
    (void)state;
    begin(0);
    replica_wipe(&driver, 2);
    replica_isolate(&driver, 2, true);
    replica_start(&driver, 2, START_AMNESIAC);
    replica_stored(&driver, 2, driver.members[2].last_position);
    for (uint32_t i = 0; i < 3; i++) {
        replica_crash(&driver, 2);
        replica_start(&driver, 2, START_RESTARTED);
        assert_true(recovering(2));
        driver_run(&driver, 300);
        assert_int_equal(replica_raft(&driver, 2)->common.role, CONSENSUS_FOLLOWER); /* it does not campaign */
    }
    replica_isolate(&driver, 2, false);
    driver_run(&driver, 300); /* it asks again with its timer */
    assert_false(recovering(2));
    replica_crash(&driver, 2);
    replica_start(&driver, 2, START_RESTARTED);
    assert_false(recovering(2));
    end();
}

/* That promises may be lost is the first record it stores: a crash at any later record finds it. */
static void forgetting_is_stored_first(void **state)
{
    (void)state;
    begin(0);
    replica_wipe(&driver, 2);
    replica_start(&driver, 2, START_AMNESIAC);
    assert_int_equal(driver.members[2].records[0].type, RAFT_HARD_STATE);
    assert_int_equal(driver.members[2].records[0].bytes.data[20], CONSENSUS_RECOVERING | CONSENSUS_AFTER_LOSS);
    end();
}

/* Damage in the log: the good prefix stays, and the member is treated as one that forgot. */
static void damage_keeps_the_good_prefix(void **state)
{
    (void)state;
    begin(0);
    replica_update(&driver, 0, 1);
    driver_pump(&driver);
    driver_run(&driver, 30);
    uint64_t at = driver.members[2].last_position;
    replica_crash(&driver, 2);
    replica_damage(&driver, 2, at, at); /* the last record */
    replica_start(&driver, 2, START_RESTARTED);
    assert_true(recovering(2));
    assert_int_equal(raft_last_index(replica_raft(&driver, 2)), 4);
    driver_run(&driver, 150);
    assert_false(recovering(2));
    assert_int_equal(driver.members[2].index, 5);
    end();
}

/* The next replay meets the same damage, and the record that says that it is known: the member goes on. Records between
 * the two, of the life before, are not believed; new damage is not excused by it. */
static void known_damage_is_not_forgetting_again(void **state)
{
    (void)state;
    begin(0);
    for (uint32_t i = 0; i < 5; i++)
        replica_update(&driver, 0, 1);
    driver_pump(&driver);
    driver_run(&driver, 30);
    assert_int_equal(raft_last_index(replica_raft(&driver, 2)), 9);
    uint64_t at = driver.members[2].last_position - 3;
    replica_crash(&driver, 2);
    replica_damage(&driver, 2, at, at + 1); /* two whole records follow */
    replica_start(&driver, 2, START_RESTARTED);
    assert_int_equal(raft_last_index(replica_raft(&driver, 2)), 5);
    driver_run(&driver, 150);
    assert_false(recovering(2));
    assert_int_equal(driver.members[2].index, 9);
    replica_crash(&driver, 2);
    replica_start(&driver, 2, START_RESTARTED);
    assert_false(recovering(2));
    assert_int_equal(raft_last_index(replica_raft(&driver, 2)), 9);
    assert_int_equal(replica_raft(&driver, 2)->voted_for, 1);
    replica_crash(&driver, 2);
    replica_damage(&driver, 2, at - 1, at - 1);
    replica_start(&driver, 2, START_RESTARTED);
    assert_true(recovering(2));
    assert_int_equal(raft_last_index(replica_raft(&driver, 2)), 4);
    driver_run(&driver, 150);
    assert_false(recovering(2));
    assert_int_equal(driver.members[2].index, 9);
    end();
}

static void restore_one(uint16_t type, uint64_t position, const void *body)
{
    driver_event(
        &driver, 1,
        (struct event){
            .kind = EVENT_RESTORE,
            .restore = {.kind = RESTORE_RECORD, .type = type, .position = position, .body = body, .record_size = 36}});
}

/* What a disk returned never asserts either: records that cannot be are damage. */
static void impossible_records_are_damage(void **state)
{
    (void)state;
    const struct raft_entry good = {.term = 1, .index = 1, .count = 1};
    const struct raft_entry bad[] = {
        {.term = 1, .index = 3, .count = 1},
        {.term = 1, .index = 2, .count = 0},
        {.term = 0, .index = 2, .count = 1},
        {.term = 1, .index = UINT64_MAX, .count = 1},
        {.term = 1, .index = 2, .count = 5},
    };
    for (size_t i = 0; i <= sizeof bad / sizeof bad[0]; i++) {
        replica_create(&driver, 3, 1, 0);
        replica_start(&driver, 0, START_FIRST); /* for its memory; a second life on it follows */
        struct driver_member *member = &driver.members[0];
        driver_member_create(member, 1);
        const struct raft_hard_state hard = {.sequence = 1, .term = 1, .voted_for = 2};
        restore_one(RAFT_HARD_STATE, 1, &hard);
        restore_one(RAFT_ENTRY, 2, &good);
        if (i < sizeof bad / sizeof bad[0])
            restore_one(RAFT_ENTRY, 3, &bad[i]);
        else
            restore_one(RAFT_RECORD_COUNT, 3, &good);
        member->last_position = 3;
        replica_step(
            &driver, 0,
            (struct event){.kind = EVENT_START, .start = {.kind = START_RESTARTED, .incarnation = 2, .position = 3}});
        assert_true(recovering(0));
        assert_int_equal(raft_last_index(replica_raft(&driver, 0)), 1);
        end();
    }
}

/* Rounds and votes of one that forgot do not count: with it alone there is no majority. */
static void forgetful_member_does_not_count(void **state)
{
    (void)state;
    begin(0);
    replica_crash(&driver, 1);
    replica_wipe(&driver, 2);
    replica_start(&driver, 2, START_AMNESIAC);
    driver_pump(&driver);
    replica_update(&driver, 0, 1);
    replica_read(&driver, 0, 1);
    driver_run(&driver, 60);
    assert_int_equal(replica_raft(&driver, 0)->common.peers.list[2].match, 5); /* it follows, */
    assert_int_equal(raft_commit_index(replica_raft(&driver, 0)), 4);          /* and does not count */
    assert_int_equal(driver.members[0].reads_done, 0);
    driver_run(&driver, 300);
    assert_int_equal(replica_leader(&driver), -1);
    end();
}

/* With five, a majority of the others suffices: one more may be away for good. */
static void one_may_stay_silent(void **state)
{
    (void)state;
    replica_create(&driver, 5, 1, 0);
    replica_begin_with(&driver, 0);
    replica_update(&driver, 0, 3);
    driver_pump(&driver);
    replica_crash(&driver, 4);
    replica_wipe(&driver, 3);
    replica_start(&driver, 3, START_AMNESIAC);
    struct member_progress progress;
    assert_true(raft_protocol.progress(replica_raft(&driver, 3), 0, &progress));
    assert_true(progress.awaited);
    driver_run(&driver, 200);
    assert_false(recovering(3));
    replica_crash(&driver, 0); /* it counts: three of five go on */
    driver_run(&driver, 1000);
    assert_true(replica_leader(&driver) > 0);
    end();
}

/* Node 1 has asked for votes in term 2 and got that of node 5 alone, which then loses its disk. It is filled in term 1,
 * without node 1, and votes for node 3 in term 2. Were its old vote counted still, node 2's would make node 1 the
 * second leader of that term. */
static void vote_of_a_former_life_does_not_count(void **state)
{
    (void)state;
    for (uint32_t ablated = 0; ablated < 2; ablated++) {
        replica_create(&driver, 5, 1, ablated ? RAFT_ABLATION_FORMER_LIFE : 0);
        replica_begin_with(&driver, 1);
        replica_forget_leader(&driver);
        struct raft *first = replica_raft(&driver, 0);
        replica_isolate(&driver, 1, true);
        replica_campaign(&driver, 0);
        while (first->common.role == CONSENSUS_PRE_CANDIDATE)
            driver_hop(&driver);
        replica_isolate(&driver, 1, false);
        replica_isolate(&driver, 0, true);
        driver.cut[0][4] = driver.cut[4][0] = false;
        driver_pump(&driver);
        assert_int_equal(first->common.role, CONSENSUS_CANDIDATE);
        assert_int_equal(first->votes, 2);
        const struct raft_vote request = {.term = first->term,
                                          .last_index = raft_last_index(first),
                                          .last_term = 1,
                                          .nonce = first->common.incarnation};
        replica_isolate(&driver, 0, true);
        replica_wipe(&driver, 4);
        replica_start(&driver, 4, START_AMNESIAC);
        while (recovering(4)) {
            driver_disarm(&driver.members[0], CONSENSUS_TIMER_ELECTION); /* it sleeps */
            driver_run(&driver, 1);
        }
        assert_int_equal(raft_term(replica_raft(&driver, 4)), 1);
        replica_isolate(&driver, 1, true);
        replica_elect(&driver, 2);
        assert_int_equal(raft_term(replica_raft(&driver, 2)), first->term);
        assert_int_equal(raft_voted_for(replica_raft(&driver, 4)), 3);
        replica_crash(&driver, 1); /* so it follows nobody, and has not heard of term 2 */
        replica_start(&driver, 1, START_RESTARTED);
        driver.cut[0][1] = driver.cut[1][0] = false;
        replica_inject(&driver, 0, 1, driver.members[0].incarnation, RAFT_VOTE, &request);
        driver_pump(&driver);
        assert_int_equal(replicas.violated, ablated);
        assert_int_equal(first->common.role, ablated ? CONSENSUS_LEADER : CONSENSUS_CANDIDATE);
        end();
    }
}

/* Node 3 is elected by nodes 4 and 5, and then cut off before anybody else hears of it. Node 5 loses its disk. */
static void elect_unheard(void)
{
    replica_create(&driver, 5, 1, 0);
    replica_begin_with(&driver, 0);
    driver_run(&driver, 30);
    uint64_t before = driver.members[3].last_position;
    replica_isolate(&driver, 0, true);
    replica_isolate(&driver, 1, true);
    replica_forget_leader(&driver);
    replica_campaign(&driver, 2);
    for (uint32_t hops = 0; replica_leader(&driver) != 2; hops++) {
        assert_true(hops < 8);
        for (uint32_t place = 2; place < 5; place++)
            replica_stored(&driver, place, driver.members[place].last_position);
        driver_hop(&driver);
    }
    driver_drop_all(&driver);
    replica_isolate(&driver, 0, false);
    replica_isolate(&driver, 1, false);
    replica_isolate(&driver, 2, true);
    replica_update(&driver, 2, 1);
    assert_int_equal(driver.members[3].last_position, before + 1); /* node 4's last write is its vote */
    replica_wipe(&driver, 4);
}

/* If node 5 were filled by the former leader, that one would now commit what node 3 overwrites. */
static void former_leader_goes_on(void)
{
    driver_run(&driver, 45);
    replica_update(&driver, 0, 2);
    driver_pump(&driver);
    replica_isolate(&driver, 2, false);
    driver_run(&driver, 1000); /* it fails here if two entries are delivered at one index */
    assert_false(recovering(3) || recovering(4));
    assert_false(replica_raft(&driver, 3)->common.refill.doubts);
    assert_int_equal(driver.members[0].index, driver.members[2].index);
    assert_int_equal(replica_digest(&driver.members[0]), replica_digest(&driver.members[2]));
    end();
}

/* Node 4 cannot read the write that held its vote. */
static void answer_of_one_that_doubts_does_not_count(void **state)
{
    (void)state;
    elect_unheard();
    driver.members[3].stored = driver.members[3].last_position - 1;
    replica_crash(&driver, 3);
    replica_start(&driver, 3, START_RESTARTED);
    replica_raft(&driver, 3)->common.refill.doubts = true;
    replica_raft(&driver, 3)->common.refill.doubts_until_ns = INT64_MAX;
    replica_start(&driver, 4, START_AMNESIAC);
    former_leader_goes_on();
}

/* Node 4 loses its disk too. In a cluster that began at level 1, both answer each other before they learn the level. */
static void answer_of_one_that_forgot_does_not_count_when_the_level_rises(void **state)
{
    (void)state;
    elect_unheard();
    replica_wipe(&driver, 3);
    driver.level = LEVEL_OLDEST;
    replica_start(&driver, 3, START_AMNESIAC);
    replica_start(&driver, 4, START_AMNESIAC);
    driver_pump(&driver);
    driver.level = LEVEL_NEWEST;
    former_leader_goes_on();
}

/* Node 3 stays away, so node 5 needs the answer of node 4, which is sure of its term only when its time is over. */
static void answer_counts_when_the_doubt_is_over(void **state)
{
    (void)state;
    replica_create(&driver, 5, 1, 0);
    replica_begin_with(&driver, 0);
    replica_crash(&driver, 2);
    replica_raft(&driver, 3)->common.refill.doubts = true;
    replica_raft(&driver, 3)->common.refill.doubts_until_ns = INT64_MAX;
    replica_wipe(&driver, 4);
    replica_start(&driver, 4, START_AMNESIAC);
    driver_run(&driver, 500);
    assert_true(recovering(4));
    replica_raft(&driver, 3)->common.refill.doubts_until_ns = driver.now_ns;
    driver_run(&driver, 1500);
    assert_false(recovering(4));
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answer_of_one_that_doubts_does_not_count),
        cmocka_unit_test(answer_of_one_that_forgot_does_not_count_when_the_level_rises),
        cmocka_unit_test(answer_counts_when_the_doubt_is_over),
        cmocka_unit_test(one_may_stay_silent),
        cmocka_unit_test(vote_of_a_former_life_does_not_count),
        cmocka_unit_test(forgetful_member_is_filled_first),
        cmocka_unit_test(forgotten_acknowledgement_does_not_lose_an_entry),
        cmocka_unit_test(everybody_must_answer),
        cmocka_unit_test(target_is_the_leaders_index_after_the_loss),
        cmocka_unit_test(leader_of_a_lower_term_does_not_fill),
        cmocka_unit_test(the_highest_term_is_taken_to_the_leader),
        cmocka_unit_test(recovery_survives_restarts),
        cmocka_unit_test(forgetting_is_stored_first),
        cmocka_unit_test(damage_keeps_the_good_prefix),
        cmocka_unit_test(known_damage_is_not_forgetting_again),
        cmocka_unit_test(impossible_records_are_damage),
        cmocka_unit_test(forgetful_member_does_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
