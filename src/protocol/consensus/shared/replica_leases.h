/* Leases (lease.h), for Raft and Paxos alike. Test-only: raft_lease_test.c and paxos_lease_test.c say which protocol.
 * The rules that concern clocks, rests and transfers have scenarios instead, whose names begin with "lease-". */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_REPLICA_LEASES_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_REPLICA_LEASES_H

#include "contract/level.h"
#include "contract/settings.h"
#include "protocol/consensus/shared/lease.h"
#include "protocol/consensus/shared/lease_rules.h"
#include "protocol/consensus/shared/replica_testing.h"

static const struct replica_subject *leases_subject;
static struct driver leases;

/* Three members, of which the first leads. Heartbeats come every 20 ms, and the election timeout is 100 ms. */
static void leases_begin(const char *of_leader, const char *of_followers, uint32_t level)
{
    replica_create_of(&leases, leases_subject, 3, 1, 0);
    leases.level = level;
    for (uint32_t place = 0; place < 3; place++) {
        leases.members[place].spec.settings = place == 0 ? of_leader : of_followers;
        replica_start(&leases, place, START_FIRST);
    }
    leases.now_ns += LEASE_MS_MAX * NS_PER_MS;
    replica_elect(&leases, 0);
    driver_run(&leases, 60);
}

static struct member_status leases_status(uint32_t place)
{
    struct member_status status;
    leases.protocol->status(leases.members[place].self, &status);
    return status;
}

static int64_t leases_left_ms(void)
{
    int64_t left_ns = consensus_leased_until_ns(leases.members[0].self) - leases.now_ns;
    return left_ns > 0 ? left_ns / NS_PER_MS : 0;
}

/* Lets time pass until another member than the first leads, and returns how much. */
static int64_t leases_ms_to_election(void)
{
    int64_t ms = 0;
    for (; replica_leader(&leases) <= 0; ms++) {
        assert_true(ms < 5000);
        driver_run(&leases, 1);
    }
    return ms;
}

static void the_setting_is_checked(void **state)
{
    (void)state;
    assert_int_equal(lease_length_ns("lease=10"), 10 * NS_PER_MS);
    assert_int_equal(lease_length_ns("LEASE=1000ms"), NS_PER_S);
    assert_int_equal(lease_length_ns(NULL), 0);
    const char *const wrong[] = {"lease=9",  "lease=1001", "lease=-5",
                                 "lease=1s", "lease=ms",   "lease=9223372036854775807"};
    struct group_spec spec = driver_spec(leases_subject->protocol, 1, 3, 0);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        char why[256];
        spec.settings = wrong[i];
        assert_int_not_equal(spec_check_settings(&spec, why, sizeof why), 0);
        assert_non_null(strstr(why, "milliseconds from 10 to 1000"));
    }
}

static void a_read_at_the_leader_sends_nothing(void **state)
{
    (void)state;
    leases_begin("lease=500", "lease=500", 0);
    assert_in_range(leases_left_ms(), 380, 400);
    uint32_t sends = leases.members[0].sends;
    replica_read(&leases, 0, 3);
    assert_int_equal(leases.members[0].reads_done, 3);
    assert_int_equal(leases.members[0].sends, sends);

    replica_read(&leases, 1, 1);
    driver_pump(&leases);
    assert_int_equal(leases.members[1].reads_done, 1);
    assert_int_equal(leases.members[0].sends, sends + 1); /* the answer, and no round */
    driver_close(&leases);
}

/* A follower that is in no round hears of the commit from nobody else before the next heartbeat. */
static void a_read_at_a_follower_waits_for_no_heartbeat(void **state)
{
    (void)state;
    for (int leased = 0; leased < 2; leased++) {
        leases_begin(leased ? "lease=500" : NULL, "lease=500", 0);
        for (uint32_t i = 0; i < 6; i++) {
            replica_update(&leases, 0, 1);
            driver_pump(&leases);
            replica_read(&leases, 1 + i % 2, 1);
            driver_pump(&leases);
            assert_int_equal(leases.members[1].reads_done + leases.members[2].reads_done, i + 1);
        }
        driver_close(&leases);
    }
}

static void without_a_lease_a_read_takes_a_round(void **state)
{
    (void)state;
    for (int old = 0; old < 2; old++) {
        leases_begin("lease=500", old ? "lease=500" : NULL, old ? LEVEL_LEASES - 1 : 0);
        assert_int_equal(leases_left_ms(), 0);
        replica_read(&leases, 0, 1);
        assert_int_equal(leases.members[0].reads_done, 0);
        driver_pump(&leases);
        assert_int_equal(leases.members[0].reads_done, 1);
        driver_close(&leases);
    }
}

/* The group has agreed on the level, but this member's disk is full, so it may write only what the former one has. */
static void a_member_that_has_not_recorded_the_level_neither_asks_nor_promises(void **state)
{
    const struct leader_lease request = {.term = 1, .length_ms = 500};
    const struct event event = {.kind = EVENT_MESSAGE, .level = LEVEL_LEASES, .message.body = &request};
    struct effects out = {.level = LEVEL_LEASES - 1};
    struct lease lease = {.length_ns = 500 * NS_PER_MS, .ask_due = true};
    bool dirty = false;
    (void)state;
    assert_null(lease_promise(&lease, &event, &dirty, &out));
    lease_ask(&lease, &(struct peers){0}, 1, &event, &out);
    assert_true(out.count == 0 && !dirty && lease.promised_until_ns == 0);
}

static void the_shorter_setting_counts(void **state)
{
    (void)state;
    for (int leader = 0; leader < 2; leader++) {
        leases_begin(leader ? "lease=100" : "lease=900", leader ? "lease=900" : "lease=100", 0);
        assert_in_range(leases_left_ms(), 60, 80);
        driver_close(&leases);
    }
}

/* The leader is alive, and serves reads. With the rule, the election follows the promise's end at once. */
static void a_broken_connection_waits_for_the_promise(void **state)
{
    (void)state;
    static const char *const without[] = {LEASE_SUSPICION_ENDS, NULL};
    for (int off = 0; off < 2; off++) {
        leases_begin("lease=500", "lease=500", 0);
        replicas.ablations = (uint32_t)off; /* so that a violation is only noted */
        replica_isolate(&leases, 0, true);
        for (uint32_t place = 1; place < 3; place++) {
            leases.members[place].spec.rules_off = off ? without : NULL;
            replica_peer(&leases, place, 0, PEER_LOST);
        }
        int64_t ms = leases_ms_to_election();
        assert_in_range(ms, off ? 0 : 480, off ? 30 : 530);
        replica_update(&leases, (uint32_t)replica_leader(&leases), 1);
        driver_pump(&leases);
        replica_read(&leases, 0, 1);
        assert_int_equal(replicas.violated, off);
        driver_close(&leases);
    }
}

/* Both followers restart, also with a shorter lease or with none. */
static void a_start_counts_as_the_longest_promise(void **state)
{
    (void)state;
    const char *const then[] = {"lease=500", "lease=10", NULL};
    for (size_t i = 0; i < 2 * sizeof then / sizeof *then; i++) {
        leases_begin("lease=500", "lease=500", 0);
        replica_update(&leases, 0, 1);
        driver_run(&leases, 40);
        replica_isolate(&leases, 0, true);
        for (uint32_t place = 1; place < 3; place++) {
            if (i % 2 == 1) { /* then only the checkpoint tells of promises */
                replica_room(&leases, place, false, leases.members[place].last_position + 1);
                driver_pump(&leases);
                assert_true(leases.members[place].has_checkpoint);
            }
            replica_crash(&leases, place);
            leases.members[place].spec.settings = then[i / 2];
            replica_start(&leases, place, START_RESTARTED);
        }
        assert_true(leases_ms_to_election() >= LEASE_MS_MAX);
        driver_close(&leases);
    }
}

/* The election after the first start without the setting stores that no promise is left. */
static void a_start_waits_no_more_once_leases_are_gone(void **state)
{
    (void)state;
    leases_begin("lease=500", "lease=500", 0);
    replica_isolate(&leases, 0, true);
    for (int start = 0; start < 2; start++) {
        for (uint32_t place = 1; place < 3; place++) {
            replica_crash(&leases, place);
            leases.members[place].spec.settings = NULL;
            replica_start(&leases, place, START_RESTARTED);
        }
        assert_int_equal(leases_ms_to_election() >= LEASE_MS_MAX, start == 0);
    }
    driver_close(&leases);
}

/* The third member cannot be elected without the second, which has been filled again and votes. */
static void a_start_with_an_empty_disk_counts_too(void **state)
{
    (void)state;
    leases_begin("lease=100", "lease=100", 0);
    replica_wipe(&leases, 1);
    replica_start(&leases, 1, START_AMNESIAC);
    driver_run(&leases, 200);
    assert_true(leases_status(1).voter);
    replica_isolate(&leases, 0, true);
    assert_true(200 + leases_ms_to_election() >= LEASE_MS_MAX);
    driver_close(&leases);
}

static void answers_that_were_not_asked_for_give_no_lease(void **state)
{
    (void)state;
    struct declared_message ack;
    leases_begin("lease=500", NULL, 0);
    assert_true(protocol_message_named(leases.protocol, span_string("LEASE_ACK"), &ack));
    uint64_t term = leases_status(0).term;
    const struct leader_lease answers[] = {{term + 1, leases.now_ns, 500},
                                           {term, leases.now_ns + 1, 500},
                                           {term, INT64_MAX, UINT32_MAX},
                                           {term, INT64_MIN, 500},
                                           {term, leases.now_ns, UINT32_MAX}};
    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++) {
        assert_int_equal(leases_left_ms(), 0);
        replica_inject(&leases, 1, 0, leases.members[1].incarnation, ack.type, &answers[i]);
    }
    assert_int_equal(leases_left_ms(), 400); /* the last one counts, for no more than was asked */
    driver_close(&leases);
}

static int leases_main(const struct replica_subject *subject)
{
    leases_subject = subject;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_setting_is_checked),
        cmocka_unit_test(a_read_at_the_leader_sends_nothing),
        cmocka_unit_test(a_read_at_a_follower_waits_for_no_heartbeat),
        cmocka_unit_test(without_a_lease_a_read_takes_a_round),
        cmocka_unit_test(a_member_that_has_not_recorded_the_level_neither_asks_nor_promises),
        cmocka_unit_test(the_shorter_setting_counts),
        cmocka_unit_test(a_broken_connection_waits_for_the_promise),
        cmocka_unit_test(a_start_counts_as_the_longest_promise),
        cmocka_unit_test(a_start_waits_no_more_once_leases_are_gone),
        cmocka_unit_test(a_start_with_an_empty_disk_counts_too),
        cmocka_unit_test(answers_that_were_not_asked_for_give_no_lease),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

#endif
