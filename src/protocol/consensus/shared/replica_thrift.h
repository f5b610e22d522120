/* Thrifty replication (thrift.h), for Raft and Paxos alike. The member at place 0 leads, and time moves only when a
 * test says so. Test-only: raft_thrift_test.c and paxos_thrift_test.c say which protocol. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_REPLICA_THRIFT_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_REPLICA_THRIFT_H

#include "protocol/consensus/shared/replica_testing.h"
#include "protocol/consensus/shared/thrift.h"

enum { PERIOD_MS = 4, HEARTBEAT_MS = 100 };

static const struct replica_subject *subject;
static struct driver driver;

static void begin(uint32_t members)
{
    replica_create_of(&driver, subject, members, 1, 0);
    replicas.tuning.thrift_ns = PERIOD_MS * NS_PER_MS;
    replicas.tuning.heartbeat_ns = HEARTBEAT_MS * NS_PER_MS;
    replicas.tuning.election_timeout_ns = 10 * replicas.tuning.heartbeat_ns;
    replica_begin_with(&driver, 0);
    driver_run(&driver, HEARTBEAT_MS + 1);
}

static int end(void **state)
{
    (void)state;
    driver_close(&driver);
    return 0;
}

static uint64_t received(uint32_t place)
{
    struct member_status status;
    driver.protocol->status(driver.members[place].self, &status);
    return status.last_index;
}

static uint32_t lacking(void)
{
    uint32_t count = 0;
    for (uint32_t place = 1; place < driver.member_count; place++)
        count += received(place) < received(0);
    return count;
}

static bool has_executed_all(uint32_t place)
{
    return driver.members[place].index == received(0);
}

static void write_at(uint32_t place, uint32_t times)
{
    for (uint32_t i = 0; i < times; i++) {
        replica_update(&driver, place, 1);
        driver_pump(&driver);
    }
}

/* Makes a group of three busy, and returns the place of the follower that is deferred. */
static uint32_t begin_busy(void)
{
    begin(3);
    write_at(0, 5);
    assert_true(has_executed_all(0));
    assert_int_equal(lacking(), 1);
    return received(1) < received(2) ? 1 : 2;
}

static void rare_writes_are_executed_everywhere_at_once(void **state)
{
    (void)state;
    begin(3);
    for (int i = 0; i < 5; i++) {
        write_at(0, 1);
        assert_true(has_executed_all(0) && has_executed_all(1) && has_executed_all(2));
        driver_run(&driver, PERIOD_MS);
    }
}

static void a_burst_reaches_the_minority_in_one_message_within_a_period(void **state)
{
    (void)state;
    begin(5);
    write_at(0, 20);
    assert_true(has_executed_all(0));
    assert_int_equal(lacking(), 2);
    uint32_t sends = driver.members[0].sends;
    driver_run(&driver, PERIOD_MS);
    assert_int_equal(driver.members[0].sends - sends, 4); /* two get the entries, and two the commit mark */
    for (uint32_t place = 0; place < 5; place++)
        assert_true(has_executed_all(place));
}

static void a_group_of_two_defers_nobody(void **state)
{
    (void)state;
    begin(2);
    write_at(0, 5);
    assert_true(has_executed_all(0));
    driver_run(&driver, PERIOD_MS);
    assert_true(has_executed_all(1));
}

/* After one period, no write waits for that member again. */
static void outlast_hanging_disk(uint32_t place)
{
    driver.members[place].auto_store = false;
    write_at(0, 1);
    assert_false(has_executed_all(0));
    driver_run(&driver, PERIOD_MS);
    for (int ms = 0; ms < 5 * PERIOD_MS; ms++) {
        assert_true(has_executed_all(0));
        driver_run(&driver, 1);
        write_at(0, 3);
    }
}

static void a_follower_that_hangs_delays_commits_for_one_period(void **state)
{
    (void)state;
    outlast_hanging_disk(3 - begin_busy());
}

static void so_does_the_disk_of_the_leader(void **state)
{
    (void)state;
    (void)begin_busy();
    outlast_hanging_disk(0);
}

/* Each sync of the leader covers only what was written before the last one. */
static void a_slow_disk_at_the_leader_stays_masked(void **state)
{
    (void)state;
    begin(3);
    driver.members[0].auto_store = false;
    for (int ms = 0; ms < 5 * PERIOD_MS; ms++) {
        uint64_t syncing = driver.members[0].last_position;
        write_at(0, 2);
        replica_stored(&driver, 0, syncing);
        write_at(0, 2);
        assert_true(has_executed_all(0));
        driver_run(&driver, 1);
    }
}

static void a_write_that_the_chosen_follower_cannot_take_waits_for_one_period(void **state)
{
    (void)state;
    uint32_t chosen = 3 - begin_busy();
    driver_run(&driver, (int64_t)2 * PERIOD_MS);
    write_at(0, 1);
    replica_isolate(&driver, chosen, true);
    replica_peer(&driver, 0, chosen, PEER_LOST);
    write_at(0, 1);
    assert_false(has_executed_all(0));
    driver_run(&driver, PERIOD_MS);
    assert_true(has_executed_all(0));
}

static void a_read_at_the_deferred_follower_does_not_wait(void **state)
{
    (void)state;
    uint32_t deferred = begin_busy();
    replica_read(&driver, deferred, 1);
    driver_pump(&driver);
    assert_int_equal(driver.members[deferred].reads_done, 1);
}

static void a_follower_with_clients_takes_the_place_of_the_other(void **state)
{
    (void)state;
    uint32_t urgent = begin_busy();
    write_at(urgent, 1);
    assert_true(has_executed_all(urgent));
    driver_run(&driver, PERIOD_MS);
    write_at(0, 5);
    assert_true(has_executed_all(urgent));
    assert_int_equal(lacking(), 1);
}

static void counting_the_copies_suspends_thrift_for_a_while(void **state)
{
    (void)state;
    (void)begin_busy();
    const struct event_request count = {.kind = REQUEST_COUNT, .first_number = 1, .count = 1, .index = received(0)};
    replica_step(&driver, 0, (struct event){.kind = EVENT_REQUEST, .request = count});
    assert_int_equal(driver.members[0].counted, 2);
    write_at(0, 5);
    assert_int_equal(lacking(), 0);
    driver_run(&driver, (int64_t)THRIFT_URGENT_HEARTBEATS * HEARTBEAT_MS);
    write_at(0, 5);
    assert_int_equal(lacking(), 1);
}

static void a_checkpoint_does_not_cut_off_withheld_entries(void **state)
{
    (void)state;
    uint32_t deferred = begin_busy();
    replica_room(&driver, 0, false, driver.members[0].last_position + 1);
    driver_run(&driver, PERIOD_MS);
    assert_true(driver.members[0].has_checkpoint);
    assert_true(has_executed_all(deferred));
    assert_false(driver.members[deferred].has_checkpoint);
}

static void the_withheld_bytes_are_bounded(void **state)
{
    (void)state;
    uint32_t deferred = begin_busy();
    const struct driver_member *leader = &driver.members[0];
    for (size_t bytes = 0; bytes <= THRIFT_BYTES_MAX;
         bytes += driver_record(leader, leader->last_position)->bytes.size) {
        replica_update(&driver, 0, 8);
        driver_pump(&driver);
    }
    assert_false(leader->has_checkpoint);
    assert_int_equal(driver.members[deferred].index, driver.members[3 - deferred].index);
}

static void withheld_entries_survive_the_leader(void **state)
{
    (void)state;
    uint32_t deferred = begin_busy();
    uint64_t committed = received(0);
    replica_crash(&driver, 0);
    driver_run(&driver, 10000);
    assert_true(driver.members[deferred].index >= committed);
}

static int thrift_main(const struct replica_subject *tested)
{
#define test(name) cmocka_unit_test_teardown(name, end)
    const struct CMUnitTest tests[] = {
        test(rare_writes_are_executed_everywhere_at_once),
        test(a_burst_reaches_the_minority_in_one_message_within_a_period),
        test(a_group_of_two_defers_nobody),
        test(a_follower_that_hangs_delays_commits_for_one_period),
        test(so_does_the_disk_of_the_leader),
        test(a_slow_disk_at_the_leader_stays_masked),
        test(a_write_that_the_chosen_follower_cannot_take_waits_for_one_period),
        test(a_read_at_the_deferred_follower_does_not_wait),
        test(a_follower_with_clients_takes_the_place_of_the_other),
        test(counting_the_copies_suspends_thrift_for_a_while),
        test(a_checkpoint_does_not_cut_off_withheld_entries),
        test(the_withheld_bytes_are_bounded),
        test(withheld_entries_survive_the_leader),
    };
#undef test
    subject = tested;
    return cmocka_run_group_tests(tests, NULL, NULL);
}

#endif
