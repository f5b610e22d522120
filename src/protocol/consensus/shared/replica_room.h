/* Disks that fill up and get room again, or are slow, for Raft and Paxos alike: who orders then, who is refused, and
 * how the log gets short. Test-only: raft_room_test.c and paxos_room_test.c say which protocol. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_REPLICA_ROOM_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_REPLICA_ROOM_H

#include "protocol/consensus/shared/replica_testing.h"

static const struct replica_subject *room_subject;
static struct driver room;

static int room_begin(void **state)
{
    (void)state;
    replica_create_of(&room, room_subject, 3, 1, 0);
    replica_begin_with(&room, 0);
    driver_run(&room, 60);
    return 0;
}

static int room_end(void **state)
{
    (void)state;
    driver_close(&room);
    return 0;
}

/* Clients of this member get their answers: what they ask for is delivered there. */
static bool room_serves(uint32_t place)
{
    uint64_t before = room.members[place].index;
    replica_update(&room, place, 1);
    driver_run(&room, 60);
    return room.members[place].index > before;
}

static void a_leader_without_room_makes_way(void **state)
{
    (void)state;
    replica_room(&room, 0, true, 0);
    replica_update(&room, 0, 1); /* given back rather than refused: soon another orders */
    assert_int_equal(room.members[0].again_count, 1);
    driver_run(&room, 2000);
    int leader = replica_leader(&room);
    assert_in_range(leader, 1, 2);
    assert_true(room_serves(1) && room_serves(2));
    /* Its own clients it could not answer. */
    replica_update(&room, 0, 1);
    assert_int_equal(room.members[0].refused_count, 1);
    assert_memory_equal(room.members[0].refusal, "MISCONF disk full on node 1:", 28);
    replica_room(&room, 0, false, 0);
    driver_run(&room, 200);
    assert_true(room_serves(0));
    assert_int_equal(replica_leader(&room), leader);
}

/* A short time without room is no reason. */
static void a_leader_that_gets_room_stays(void **state)
{
    (void)state;
    replica_room(&room, 0, true, 0);
    driver_run(&room, replicas.tuning.election_timeout_ns / 2 / NS_PER_MS);
    replica_room(&room, 0, false, 0);
    driver_run(&room, 1000);
    assert_int_equal(replica_leader(&room), 0);
    assert_int_equal(room.members[1].views, 1);
    assert_true(room_serves(1));
}

static void without_room_anywhere_nobody_makes_way(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 3; i++)
        replica_room(&room, i, true, 0);
    replica_update(&room, 0, 1);
    assert_int_equal(room.members[0].again_count, 1); /* for a moment it may yet get some */
    driver_run(&room, 2000);
    assert_int_equal(replica_leader(&room), 0);
    assert_int_equal(room.members[1].views, 1);
    replica_update(&room, 0, 1);
    assert_int_equal(room.members[0].refused_count, 1);
    replica_read(&room, 0, 1);
    driver_run(&room, 60);
    assert_int_equal(room.members[0].reads_done, 1); /* reads need no room */
    for (uint32_t i = 0; i < 3; i++)
        replica_room(&room, i, false, 0);
    driver_run(&room, 60);
    assert_true(room_serves(0) && room_serves(2));
}

/* The leader has room, and its entries would be stored by nobody else: better refused than left open. */
static void a_majority_without_room_is_named(void **state)
{
    (void)state;
    replica_room(&room, 1, true, 0);
    driver_run(&room, 60);
    assert_true(room_serves(0)); /* two of three are enough */
    replica_room(&room, 2, true, 0);
    driver_run(&room, 60);
    replica_update(&room, 0, 1);
    assert_int_equal(room.members[0].refused_count, 1);
    assert_memory_equal(room.members[0].refusal, "MISCONF disk full on node 2:", 28);
    replica_room(&room, 2, false, 0);
    driver_run(&room, 60);
    assert_true(room_serves(0));
}

/* It stores no entries, so that its votes find room, and goes on from where it was. */
static void a_follower_without_room_takes_no_entries(void **state)
{
    (void)state;
    replica_room(&room, 2, true, 0);
    uint64_t stored = room.members[2].last_position;
    for (int i = 0; i < 20; i++)
        assert_true(room_serves(0));
    assert_int_equal(room.members[2].last_position, stored);
    replica_crash(&room, 0);
    driver_run(&room, 2000);
    assert_int_equal(replica_leader(&room), 1); /* with the vote of the member without room */
    replica_start(&room, 0, START_RESTARTED);
    driver_run(&room, 200);
    assert_true(room_serves(0));
    assert_true(room.members[2].index < room.members[1].index);
    replica_room(&room, 2, false, 0);
    driver_run(&room, 200);
    assert_int_equal(room.members[2].index, room.members[1].index);
}

/* The disks have little room: one update that does not fit keeps nobody from others. */
static void what_does_not_fit_is_refused_alone(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 2; i++) {
        for (uint32_t j = 0; j < 3; j++)
            replica_room_of(&room, j, BUNDLE_HEADER_SIZE + 7 * COMMAND_HEADER_SIZE);
        replica_update(&room, i, 8);
        assert_int_equal(room.members[i].refused_count, 8);
        assert_true(room_serves(i));
    }
}

/* All have lost their leader: those with room are elected first. */
static void who_has_room_is_elected_first(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        driver_close(&room);
        replica_create_of(&room, room_subject, 5, seed, 0);
        replica_begin_with(&room, 0);
        driver_run(&room, 60);
        for (uint32_t i = 1; i < 4; i++)
            replica_room(&room, i, true, 0);
        replica_crash(&room, 0);
        driver_run(&room, 3000);
        assert_int_equal(replica_leader(&room), 4);
    }
}

/* node/ wants the log cut: the checkpoint keeps nothing before that position, not even for laggards. */
static void a_log_that_is_too_long_is_cut(void **state)
{
    (void)state;
    for (int i = 0; i < 20; i++)
        assert_true(room_serves(0));
    for (uint32_t i = 0; i < 3; i++) {
        struct driver_member *member = &room.members[i];
        assert_false(member->has_checkpoint);
        uint64_t cut = member->last_position - 3;
        replica_room(&room, i, false, cut);
        driver_run(&room, 1);
        assert_true(member->has_checkpoint);
        assert_in_range(member->keep_from, cut, member->last_position + 1);
    }
    assert_true(room_serves(0) && room_serves(1));
}

/* The disk was full, and the checkpoint failed; with room, node/ says it again. */
static void a_checkpoint_that_failed_is_tried_when_told(void **state)
{
    (void)state;
    for (int i = 0; i < 20; i++)
        assert_true(room_serves(0));
    struct driver_member *member = &room.members[1];
    member->auto_store = false;
    replica_room(&room, 1, true, member->last_position);
    driver_run(&room, 1);
    assert_true(member->has_pending);
    member->has_pending = false;
    replica_step(&room, 1, (struct event){.kind = EVENT_STATE, .state = {.kind = STATE_FAILED}});
    driver_run(&room, 100);
    assert_false(member->has_pending);
    replica_room(&room, 1, true, member->last_position);
    driver_run(&room, 1);
    assert_true(member->has_pending);
    member->auto_store = true;
    driver_run(&room, 1);
    assert_true(member->has_checkpoint);
}

static bool room_lose_entries(struct driver *driver, const struct driver_message *message)
{
    const char *name = driver->protocol->messages.types[message->type].name;
    return strcmp(name, "APPEND") == 0 || strcmp(name, "ACCEPT") == 0;
}

/* The first leader of a later instance takes a large update, but its followers receive nothing until they are full. */
static void room_fill_before_first_commit(void)
{
    enum { COMMANDS = 8192 / COMMAND_HEADER_SIZE };
    static uint8_t bytes[BUNDLE_HEADER_SIZE + COMMANDS * COMMAND_HEADER_SIZE];
    driver_close(&room);
    replica_create_of(&room, room_subject, 3, 1, 0);
    for (uint32_t i = 0; i < 3; i++)
        room.members[i].spec.instance = 1;
    room.lose = room_lose_entries;
    replica_begin_with(&room, 0);
    uint64_t incarnation = room.members[0].incarnation;
    const struct event_request request = {.kind = REQUEST_UPDATE,
                                          .incarnation = incarnation,
                                          .first_number = 1,
                                          .count = COMMANDS,
                                          .bytes = {bytes, replica_bundle(bytes, 1, incarnation, 1, COMMANDS)}};
    replica_step(&room, 0, (struct event){.kind = EVENT_REQUEST, .request = request});
    driver_pump(&room);
    replica_room(&room, 1, true, 0);
    replica_room(&room, 2, true, 0);
    room.lose = NULL;
}

/* Each member executes so many no-ops; one lets it write a checkpoint. The update waits for room. */
static void room_assert_first_commits(uint64_t no_ops)
{
    driver_run(&room, 2000);
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(room.members[i].index, no_ops);
    replica_room(&room, 1, false, 0);
    driver_run(&room, 200);
    assert_true(room.members[1].index > 8192 / COMMAND_HEADER_SIZE);
}

static void a_later_instance_commits_although_its_first_update_is_large(void **state)
{
    (void)state;
    room_fill_before_first_commit();
    room_assert_first_commits(1);
}

/* Under Raft the new leader's no-op follows that update, so nothing is committed before a follower has room for it. */
static void a_new_leader_inherits_that_update(void **state)
{
    (void)state;
    room_fill_before_first_commit();
    replica_crash(&room, 0);
    driver_drop_all(&room);
    replica_start(&room, 0, START_RESTARTED);
    replica_elect(&room, 0);
    room_assert_first_commits(strcmp(room.protocol->name, "raft") == 0 ? 0 : 1);
}

/* Back-pressure begins for all that this member stores from now on, or ends. */
static void room_hold(uint32_t place, bool holds)
{
    struct driver_member *member = &room.members[place];
    member->held_from = holds ? member->last_position + 1 : 0;
    const struct event_stored stored = {
        .position = member->stored, .room_bytes = 1 << 30, .held_from = member->held_from};
    replica_step(&room, place, (struct event){.kind = EVENT_STORED, .stored = stored});
}

/* The new leader inherits a held write, which its only follower lacks, and gets another one at once. */
static void back_pressure_holds_no_reads_of_a_new_leader(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 3; i++)
        room_hold(i, true);
    replica_isolate(&room, 2, true);
    assert_false(room_serves(0));
    replica_crash(&room, 0);
    replica_isolate(&room, 2, false);
    replica_elect(&room, 1);
    replica_update(&room, 1, 1);
    replica_read(&room, 1, 1);
    replica_read(&room, 2, 1);
    driver_run(&room, 60);
    assert_int_equal(room.members[1].reads_done, 1);
    assert_int_equal(room.members[2].reads_done, 1);
    /* Writes are still held, by the leader and by the follower, each on its own. */
    room_hold(2, false);
    assert_false(room_serves(1));
    room_hold(1, false);
    assert_true(room_serves(1));
    room_hold(2, true);
    assert_false(room_serves(1));
    room_hold(2, false);
    assert_true(room_serves(1));
}

/* The one member of the group does not get its writes stored for ten timeouts, and then it does. */
static void room_write_slowly(void)
{
    room.members[0].auto_store = false;
    driver_run(&room, 1000);
    room.members[0].auto_store = true;
    driver_pump(&room);
}

static void room_begin_alone(void)
{
    driver_close(&room);
    replica_create_of(&room, room_subject, 1, 1, 0);
    replica_start(&room, 0, START_FIRST);
}

static void a_sole_candidate_waits_for_its_disk(void **state)
{
    (void)state;
    room_begin_alone();
    room_write_slowly();
    assert_int_equal(replica_leader(&room), 0);
    assert_int_equal(replica_rank(room.members[0].self), 1);
    assert_true(room_serves(0));
}

static void a_sole_leader_waits_for_its_disk(void **state)
{
    (void)state;
    room_begin_alone();
    driver_run(&room, 60);
    uint64_t before = room.members[0].index;
    replica_update(&room, 0, 1);
    room_write_slowly();
    assert_int_equal(replica_leader(&room), 0);
    assert_int_equal(replica_rank(room.members[0].self), 1);
    assert_int_equal(room.members[0].index, before + 1);
}

static int room_main(const struct replica_subject *subject)
{
    room_subject = subject;
#define test(name) cmocka_unit_test_setup_teardown(name, room_begin, room_end)
    const struct CMUnitTest tests[] = {
        test(a_leader_without_room_makes_way),
        test(a_leader_that_gets_room_stays),
        test(without_room_anywhere_nobody_makes_way),
        test(a_majority_without_room_is_named),
        test(a_follower_without_room_takes_no_entries),
        test(what_does_not_fit_is_refused_alone),
        test(who_has_room_is_elected_first),
        test(a_log_that_is_too_long_is_cut),
        test(a_checkpoint_that_failed_is_tried_when_told),
        test(a_later_instance_commits_although_its_first_update_is_large),
        test(a_new_leader_inherits_that_update),
        test(back_pressure_holds_no_reads_of_a_new_leader),
        test(a_sole_candidate_waits_for_its_disk),
        test(a_sole_leader_waits_for_its_disk),
    };
#undef test
    return cmocka_run_group_tests(tests, NULL, NULL);
}

#endif
