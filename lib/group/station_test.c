/* A station to its program and its host, on a network without faults. Those are in lib/stations/stations_test.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/crc32c.h"
#include "base/heap_system.h"
#include "contract/header.h"
#include "lib/group/station_internal.h"
#include "lib/group/station_testing.h"

enum { MIB = 1 << 20 };

/* A member, which notes what it is told: "+1" joined, "=1" stayed, "-1" left, "!1" failed, "?1" awaited. */
struct member {
    struct lockstep_group *group;
    char told[512];
    uint64_t messages, rooms;
    uint32_t crc;        /* of all messages: its state, */
    size_t ballast_size; /* with so many bytes more */
    size_t restored_size;
};

static struct trio trio;
static struct member members[TRIO + 1]; /* by id */
static uint8_t bytes[LOCKSTEP_MESSAGE_BYTES_MAX];

static void note(struct member *member, const char *sign, uint32_t id)
{
    size_t length = strlen(member->told);
    snprintf(member->told + length, sizeof member->told - length, id != 0 ? "%s%u" : "%s", sign, id);
}

static void deliver(void *context, const struct lockstep_message *message)
{
    struct member *member = context;
    assert_int_equal(message->sender.tag, 100 * message->sender.id);
    assert_int_equal(message->own, member == &members[message->sender.id]);
    member->crc = crc32c(member->crc, message->data, message->size);
    member->messages++;
}

static void view(void *context, const struct lockstep_view *view)
{
    static const char *const signs[] = {"=", "+", "-", "!"};
    for (size_t i = 0; i < view->member_count; i++)
        note(context, signs[view->members[i].change], view->members[i].id);
    for (size_t i = 0; i < view->gone_count; i++)
        note(context, signs[view->gone[i].change], view->gone[i].id);
    note(context, view->last ? " last; " : view->in_doubt ? " doubt; " : view->primary ? "; " : " apart; ", 0);
}

static void save(void *context, struct lockstep_state *state)
{
    const struct member *member = context;
    lockstep_state_write(state, &member->crc, sizeof member->crc);
    for (size_t size = 0; size < member->ballast_size; size += MIB)
        lockstep_state_write(state, bytes, MIB);
}

static void restore(void *context, const void *data, size_t size)
{
    struct member *member = context;
    memcpy(&member->crc, data, sizeof member->crc);
    for (size_t at = sizeof member->crc; at < size; at += MIB)
        assert_true(memcmp((const uint8_t *)data + at, bytes, MIB) == 0);
    member->restored_size = size;
}

static void room(void *context, struct lockstep_group *group)
{
    struct member *member = context;
    assert_ptr_equal(group, member->group);
    member->rooms++;
}

static void awaits(void *context, const uint32_t *ids, size_t count)
{
    for (size_t i = 0; i < count; i++)
        note(context, "?", ids[i]);
    note(context, "; ", 0);
}

static struct lockstep_station *station_of(uint32_t id)
{
    return trio.seats[id - 1].station;
}

static struct lockstep_station_status status_of(uint32_t id)
{
    struct lockstep_station_status status;
    lockstep_station_status(station_of(id), &status);
    return status;
}

static int join(uint32_t id, const struct lockstep_mark *mark)
{
    struct lockstep_group_options options = {sizeof options, &members[id], deliver, view,   save,
                                             restore,        room,         mark,    awaits, NULL};
    return lockstep_group_join(station_of(id), "group", &options, &members[id].group);
}

static int cast(uint32_t id, size_t size)
{
    return lockstep_group_multicast(members[id].group, LOCKSTEP_AGREED, LOCKSTEP_RELIABLE, bytes, size);
}

static void expect_told(uint32_t id, const char *told)
{
    assert_string_equal(members[id].told, told);
    members[id].told[0] = '\0';
}

/* Three stations, of which so many are in the group. */
static void begin(struct station_options options, uint32_t member_count)
{
    heap_destroy_system(trio.heap);
    trio_init(&trio, heap_create_system((size_t)4 << 30), options);
    memset(members, 0, sizeof members);
    for (uint32_t id = 1; id <= TRIO; id++) {
        trio_start(&trio, id);
        if (id <= member_count)
            assert_int_equal(join(id, NULL), LOCKSTEP_OK);
    }
    trio_run(&trio, 500);
    for (uint32_t id = 1; id <= TRIO; id++)
        members[id].told[0] = '\0';
}

static void crash(uint32_t id)
{
    trio.seats[id - 1].station = NULL;
    trio_run(&trio, 2000);
}

static void views_tell_who_came_and_went_and_why(void **unused)
{
    (void)unused;
    begin((struct station_options){0}, 2);
    assert_int_equal(cast(1, 10), LOCKSTEP_OK);
    trio_run(&trio, 10);
    assert_int_equal(join(3, NULL), LOCKSTEP_OK);
    assert_int_equal(cast(3, 20), LOCKSTEP_OK);
    assert_int_equal(lockstep_group_leave(members[3].group), LOCKSTEP_OK);
    assert_int_equal(lockstep_group_leave(members[3].group), LOCKSTEP_ERROR_CLOSED);
    assert_int_equal(cast(3, 1), LOCKSTEP_ERROR_CLOSED);
    assert_int_equal(join(3, NULL), LOCKSTEP_ERROR_BUSY);
    trio_run(&trio, 10);
    expect_told(3, "=1=2+3; =1=2-3 last; ");
    assert_int_equal(members[3].messages, 1);
    assert_int_equal(members[3].crc, members[1].crc);
    struct lockstep_member seen[LOCKSTEP_STATIONS_MAX];
    assert_int_equal(lockstep_group_members(station_of(3), "group", seen), 2);
    assert_int_equal(seen[1].tag, 200);
    crash(2);
    expect_told(1, "=1=2+3; =1=2-3; =1!2; ");
    assert_int_equal(members[1].messages, 2);
    assert_int_equal(trio.seats[0].locks, 0);
}

static void a_lost_peer_is_not_waited_for(void **unused)
{
    (void)unused;
    begin((struct station_options){.partitionable = true}, 3);
    trio.seats[1].station = trio.seats[2].station = NULL;
    trio.seats[0].inbox.size = 0;
    for (uint32_t node = 0; node <= 4; node++)
        station_peer_lost(station_of(1), node, trio.now_ns);
    trio_wake(&trio.seats[0]);
    trio_run(&trio, 5);
    expect_told(1, "=1!2!3 apart; ");
}

static void the_largest_message_passes_the_smallest_datagrams(void **unused)
{
    (void)unused;
    begin((struct station_options){.datagram_bytes_max = STATION_DATAGRAM_BYTES_MIN}, 3);
    struct lockstep_part parts[] = {{bytes, 5}, {NULL, 0}, {bytes + 5, sizeof bytes - 5}, {bytes, 1}};
    struct lockstep_group *group = members[2].group;
    assert_int_equal(lockstep_group_multicast_parts(group, LOCKSTEP_TOTAL, LOCKSTEP_SAFE, parts, 4),
                     LOCKSTEP_ERROR_TOO_LARGE);
    assert_int_equal(lockstep_group_multicast_parts(group, LOCKSTEP_TOTAL, LOCKSTEP_SAFE, parts, 3), LOCKSTEP_OK);
    trio_run(&trio, 1000);
    for (uint32_t id = 1; id <= TRIO; id++) {
        assert_int_equal(members[id].messages, 1);
        assert_int_equal(members[id].crc, crc32c(0, bytes, sizeof bytes));
    }
}

static void a_large_message_may_be_sent_before_the_first_view(void **unused)
{
    (void)unused;
    begin((struct station_options){0}, 2);
    const struct lockstep_part parts[] = {{bytes, sizeof bytes}, {bytes, MIB}};
    assert_int_equal(join(3, NULL), LOCKSTEP_OK);
    struct lockstep_group *group = members[3].group;
    assert_int_equal(station_multicast_large(group, LOCKSTEP_AGREED, LOCKSTEP_SAFE, parts, 2), LOCKSTEP_OK);
    trio_run(&trio, 1000);
    for (uint32_t id = 1; id <= TRIO; id++) {
        assert_int_equal(members[id].messages, 1);
        assert_int_equal(members[id].crc, crc32c(crc32c(0, bytes, sizeof bytes), bytes, MIB));
    }
}

static void a_station_stops_when_it_meets_a_release_before_1_0(void **unused)
{
    (void)unused;
    begin((struct station_options){0}, 0);
    struct lockstep_station *station = station_of(1);
    struct word told = {.kind = WORD_TOLD, .fields.told.epoch = station->epoch = 7, .data = span_of(bytes, 9)};
    roll_hear(station, 1, &told);
    assert_null(station_failure(station));
    assert_false(station->peers[1].doubts_gaps);
    told.data.size = 0;
    roll_hear(station, 2, &told);
    assert_non_null(strstr(station_failure(station), "before 1.0"));
}

static uint64_t cast_until_busy(uint32_t id)
{
    uint64_t count = 0;
    while (cast(id, 1024) == LOCKSTEP_OK)
        count++;
    assert_int_equal(cast(id, 0), LOCKSTEP_ERROR_BUSY);
    return count;
}

static void a_full_queue_is_busy_until_there_is_room(void **unused)
{
    (void)unused;
    begin((struct station_options){0}, 3);
    uint64_t datagrams = trio.datagrams, count = cast_until_busy(2);
    assert_in_range(count, 950, 1024);
    assert_int_equal(trio.seats[1].wakes, 1);
    assert_int_equal(members[2].rooms, 0);
    trio_run(&trio, 10);
    assert_int_equal(members[2].rooms, 1);
    assert_int_equal(members[3].messages, count);
    assert_in_range(trio.datagrams - datagrams, 1, count / 10);

    size_t used = 0;
    for (int round = 0; round < 12; round++) {
        cast_until_busy(2);
        trio_run(&trio, 10);
        used = round <= 2 ? heap_used(trio.heap) : used;
    }
    assert_int_equal(heap_used(trio.heap), used);
}

static void a_large_state_comes_while_others_send(void **unused)
{
    (void)unused;
    begin((struct station_options){.queue_bytes_max = 64 << 10}, 2);
    members[1].ballast_size = members[2].ballast_size = 20 * MIB;
    join(3, NULL);
    size_t held = 0;
    for (int round = 0; members[3].restored_size == 0; round++) {
        assert_in_range(round, 0, 5000);
        if (round == 100) { /* the donor fails */
            assert_true(members[3].group->received.size > 0);
            trio.seats[0].station = NULL;
        }
        for (uint32_t id = round < 100 ? 1 : 2; id <= 2; id++)
            cast_until_busy(id);
        trio_run(&trio, round < 100 ? 0 : 1);
        trio_round(&trio);
        held = members[3].group->held.bytes > held ? members[3].group->held.bytes : held;
    }
    trio_run(&trio, 10);
    expect_told(3, "=2=3!1; ");
    assert_int_equal(members[3].restored_size, 20 * MIB + 4);
    assert_int_equal(members[3].crc, members[2].crc);
    assert_in_range(held, MIB, station_of(3)->backlog.bytes_max + 20 * MIB);
}

/* Round trips take 300 ms, and two members send all that they can. Returns how many of their messages are delivered
 * between the end of the third member's pause and its view. */
static uint64_t messages_before_return(const char *rule_off)
{
    begin((struct station_options){.datagram_bytes_max = 1400, .rules_off = RULE_LIST(rule_off)}, 3);
    trio.delay_ns = 150 * NS_PER_MS;
    struct lockstep_station *paused = station_of(3);
    cast_until_busy(1);
    cast_until_busy(2);
    crash(3);
    trio_run(&trio, 1000);
    expect_told(1, "=1=2!3; ");
    trio.seats[2].station = paused;
    uint64_t before = members[1].messages;
    for (int round = 0; members[3].told[0] == '\0'; round++) {
        assert_in_range(round, 0, 20000);
        cast_until_busy(1);
        cast_until_busy(2);
        trio_run(&trio, 10);
    }
    expect_told(1, "=1=2+3; ");
    return members[1].messages - before;
}

static void a_far_member_waits_for_full_queues_only_once(void **unused)
{
    (void)unused;
    enum { BOTH_QUEUES = 2 * MIB / 1024 };
    assert_in_range(messages_before_return(0), BOTH_QUEUES / 2, 3 * BOTH_QUEUES / 2);
    assert_true(messages_before_return(STATION_QUEUES_REFILLED) > 2 * BOTH_QUEUES);
}

static void stay_away(void *context, enum slow_call which)
{
    (void)context, (void)which;
}

static void a_restore_that_lasts_slows_the_senders_only_when_the_backlog_is_full(void **unused)
{
    (void)unused;
    begin((struct station_options){.queue_bytes_max = 16 << 10}, 2);
    struct lockstep_station *slow = station_of(3);
    slow->door.slow_call = stay_away;
    join(3, NULL);
    trio_run(&trio, 10);
    for (int round = 0; round < 3000; round++) {
        cast_until_busy(2);
        trio_run(&trio, 1);
    }
    assert_true(backlog_is_full(&slow->backlog));
    assert_in_range(members[1].messages * 1024, slow->backlog.bytes_max / 2, 2 * slow->backlog.bytes_max);
    assert_int_equal(members[3].messages, 0);
    expect_told(1, "=1=2+3; ");
    slow->door.slow_call = NULL;
    station_slow_call_run(slow);
    station_slow_call_end(slow);
    trio_run(&trio, 500);
    expect_told(3, "=1=2+3; ");
    assert_int_equal(members[3].messages, members[1].messages);
    assert_int_equal(members[3].crc, members[1].crc);
}

/* Station 1 is the only member. It delivers a message of that level and falls silent, and then station 2 joins. */
static struct lockstep_station *lose_only_member(enum lockstep_level level)
{
    begin((struct station_options){0}, 1);
    struct lockstep_station *silent = station_of(1);
    assert_int_equal(lockstep_group_multicast(members[1].group, LOCKSTEP_AGREED, level, bytes, 100), LOCKSTEP_OK);
    trio_run(&trio, 10);
    crash(1);
    join(2, NULL);
    trio_run(&trio, 2000);
    return silent;
}

static void a_group_with_safe_messages_waits_for_a_silent_member_that_has_its_state(void **unused)
{
    (void)unused;
    lose_only_member(LOCKSTEP_RELIABLE);
    expect_told(2, "+2; ");

    trio.seats[0].station = lose_only_member(LOCKSTEP_SAFE);
    expect_told(2, "?1; ");
    trio_run(&trio, 2000);
    assert_true(members[2].crc != 0 && members[2].crc == members[1].crc);

    lose_only_member(LOCKSTEP_SAFE);
    station_peer_ended(station_of(3), 1);
    trio_run(&trio, 200);
    expect_told(2, "?1; +2; ");

    lose_only_member(LOCKSTEP_SAFE);
    trio_start(&trio, 1);
    trio_run(&trio, 500);
    expect_told(2, "?1; +2; ");
}

/* While station 2 is paused, station 1 delivers a safe message and falls silent. Then station 3 restarts, so that
 * nobody in the next view knows of that. */
static struct lockstep_station *bypass_second(bool first_joins_late)
{
    begin((struct station_options){0}, 0);
    struct lockstep_station *first = station_of(1), *second = station_of(2);
    join(2, NULL);
    join(first_joins_late ? 3 : 1, NULL);
    trio_run(&trio, 500);
    if (first_joins_late)
        assert_int_equal(lockstep_group_multicast(members[2].group, LOCKSTEP_AGREED, LOCKSTEP_SAFE, bytes, 1), 0);
    trio_run(&trio, 500);
    crash(2);
    if (first_joins_late)
        join(1, NULL);
    trio_run(&trio, 500);
    assert_int_equal(lockstep_group_multicast(members[1].group, LOCKSTEP_AGREED, LOCKSTEP_SAFE, bytes, 100), 0);
    trio_run(&trio, 100);
    assert_int_equal(members[1].messages, 1);
    trio.seats[0].station = NULL;
    crash(3);
    members[2].told[0] = '\0';
    trio.seats[1].station = second;
    trio_start(&trio, 3);
    trio_run(&trio, 3000);
    expect_told(2, "?1; ");
    return first;
}

static void a_safe_message_outlasts_a_restart_during_a_partition(void **unused)
{
    (void)unused;
    for (int joins_late = 0; joins_late < 2; joins_late++) {
        trio.seats[0].station = bypass_second(joins_late);
        uint32_t crc = members[1].crc;
        trio_run(&trio, 3000);
        assert_true(members[1].crc == crc && members[2].crc == crc);
    }
    bypass_second(false);
    station_peer_ended(station_of(3), 1);
    trio_run(&trio, 500);
    assert_int_equal(cast(2, 1), LOCKSTEP_OK);
    trio_run(&trio, 100);
    assert_int_equal(members[2].messages, 1);
}

/* Skeen 1985: the last process to fail has the most recent state, and the others cannot tell without it. */
static void after_all_were_down_the_last_to_fail_is_awaited(void **unused)
{
    (void)unused;
    begin((struct station_options){0}, 0);
    struct lockstep_mark marks[TRIO + 1] = {{0}};
    for (uint32_t id = 1; id <= TRIO; id++) {
        join(id, &marks[id]);
        trio_run(&trio, 10);
    }
    expect_told(1, "?2?3; ?3; +1+2+3; ");
    for (uint32_t id = 1; id <= TRIO; id++) {
        cast(3, id);
        trio_run(&trio, 10);
        lockstep_group_mark(members[id].group, &marks[id]);
        crash(id);
    }
    assert_int_equal(marks[2].member_count, 2);
    lockstep_group_mark(members[3].group, &marks[3]);
    marks[3].position++; /* as if it had delivered what the others have not */
    members[3].crc = 77;

    for (uint32_t id = 1; id <= TRIO; id++) {
        members[id].told[0] = '\0';
        trio_start(&trio, id);
        join(id, &marks[id]);
        trio_run(&trio, 2000);
    }
    expect_told(1, "?3; +1+2+3!2!3; ");
    assert_int_equal(members[1].crc, 77);
    struct lockstep_mark now;
    lockstep_group_mark(members[1].group, &now);
    assert_true(now.view > marks[3].view);
}

static void join_many(int first, int count, struct lockstep_group **groups)
{
    for (int i = 0; i < count * TRIO; i++) {
        char name[16];
        snprintf(name, sizeof name, "%06d", first + i / TRIO);
        struct lockstep_group_options options = {.size = sizeof options};
        assert_int_equal(lockstep_group_join(station_of((uint32_t)i % TRIO + 1), name, &options, &groups[i]),
                         LOCKSTEP_OK);
    }
    trio_run(&trio, 500);
}

static void count_fuse(void *count, uint64_t fuse)
{
    *(int *)count += fuse != 0;
}

static void fuse_groups_cost_no_message_and_have_a_limit(void **unused)
{
    (void)unused;
    begin((struct station_options){0}, 0);
    uint64_t before = trio.datagrams;
    trio_run(&trio, 1000);
    uint64_t idle = trio.datagrams - before;
    int created = 0;
    for (int i = 0; i < LOCKSTEP_FUSES_MAX; i++)
        assert_int_equal(lockstep_fuse_create(station_of(1), (uint32_t[]){2}, 1, count_fuse, &created), LOCKSTEP_OK);
    assert_int_equal(lockstep_fuse_create(station_of(1), NULL, 0, count_fuse, &created), LOCKSTEP_ERROR_TOO_LARGE);
    trio_run(&trio, 1000);
    assert_int_equal(created, LOCKSTEP_FUSES_MAX);
    before = trio.datagrams;
    trio_run(&trio, 1000);
    assert_int_equal(trio.datagrams - before, idle);
    crash(2);
    assert_int_equal(station_of(1)->fuses.count, 0);
    assert_int_equal(lockstep_fuse_create(station_of(1), NULL, 0, NULL, NULL), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_fuse_register(station_of(1), 1, NULL, NULL), LOCKSTEP_ERROR_INVALID);
}

static void ignore_coordinator(void *context, const struct lockstep_coordinator *coordinator)
{
    (void)context;
    (void)coordinator;
}

static void a_coordinator_needs_a_directory(void **unused)
{
    (void)unused;
    begin((struct station_options){0}, 0);
    struct lockstep_group_options options = {.size = sizeof options, .elected = ignore_coordinator};
    assert_int_equal(lockstep_group_join(station_of(1), "group", &options, &members[1].group), LOCKSTEP_ERROR_INVALID);
    options.size = offsetof(struct lockstep_group_options, elected); /* as of a program that has no such field */
    assert_int_equal(lockstep_group_join(station_of(1), "group", &options, &members[1].group), LOCKSTEP_OK);
}

static void ten_thousand_groups_cost_no_more_than_one(void **unused)
{
    (void)unused;
    static struct lockstep_group *groups[10000 * TRIO];
    uint64_t idle[2], joining[2], callbacks[2];
    for (int many = 0; many <= 1; many++) {
        begin((struct station_options){0}, 1);
        join_many(0, many ? 10000 : 0, groups);
        struct lockstep_member seen[LOCKSTEP_STATIONS_MAX];
        assert_int_equal(lockstep_group_members(station_of(2), "009999", seen), many ? TRIO : 0);
        uint64_t sent = trio.bytes, called = station_callbacks(station_of(1));
        trio_run(&trio, 10000);
        idle[many] = trio.bytes - sent;
        join(2, NULL);
        trio_run(&trio, 100);
        joining[many] = trio.bytes - sent - idle[many];
        callbacks[many] = station_callbacks(station_of(1)) - called;
    }
    assert_int_equal(idle[1], idle[0]);
    assert_int_equal(joining[1], joining[0]);
    assert_int_equal(callbacks[1], callbacks[0]);

    trio_start(&trio, 3);
    trio_run(&trio, 500);
    struct lockstep_member seen[LOCKSTEP_STATIONS_MAX];
    assert_int_equal(lockstep_group_members(station_of(3), "009999", seen), 2);
}

static void groups_that_all_have_left_are_forgotten(void **unused)
{
    (void)unused;
    begin((struct station_options){0}, 3);
    struct lockstep_group *groups[100 * TRIO];
    for (int round = 0; round < 50; round++) {
        join_many(100 * round, 100, groups);
        for (int i = 0; i < 100 * TRIO; i++)
            lockstep_group_leave(groups[i]);
        trio_run(&trio, 10);
        assert_in_range(station_of(1)->table.count, 1, 400);
    }
    cast(1, 1);
    trio_run(&trio, 10);
    assert_int_equal(members[2].messages, 1);
}

static void what_is_not_ours_is_counted(void **unused)
{
    (void)unused;
    static const struct station_options others[] = {
        {.cluster_name = "other"}, {.partitionable = true}, {.datagram_bytes_max = 2000}};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        begin((struct station_options){0}, 3);
        trio.options = others[i];
        trio_start(&trio, 3);
        trio_run(&trio, 2000);
        expect_told(1, "=1=2!3; ");
        assert_int_equal(status_of(1).refused_strangers > 0, i == 0);
        assert_int_equal(status_of(1).refused_unlike > 0, i > 0);
    }
    cast(1, 100);
    station_turn(station_of(1), trio.now_ns);
    uint8_t *datagram = trio.seats[1].inbox.data + 4;
    size_t size = load_u32(datagram - 4);
    for (size_t at = 0; at < size; at++) {
        assert_int_equal(station_receive(station_of(2), span_of(datagram, at), trio.now_ns), 0);
        datagram[at] ^= 4;
        assert_int_equal(station_receive(station_of(2), span_of(datagram, size), trio.now_ns), 0);
        datagram[at] ^= 4;
    }
    assert_int_equal(status_of(2).refused_damaged, 2 * size);
    assert_int_equal(station_receive(station_of(1), span_of(datagram, size), trio.now_ns), 0);
    assert_int_equal(station_receive(station_of(2), span_of(datagram, size), trio.now_ns), 1);
}

static void bad_arguments_are_refused(void **unused)
{
    (void)unused;
    begin((struct station_options){0}, 1);
    struct lockstep_group *group = members[1].group;
    char name[LOCKSTEP_GROUP_NAME_BYTES_MAX + 2] = {0};
    struct lockstep_group_options options = {.size = sizeof options};
    assert_int_equal(lockstep_group_join(station_of(1), name, &options, &group), LOCKSTEP_ERROR_INVALID);
    memset(name, 'n', sizeof name - 1);
    assert_int_equal(lockstep_group_join(station_of(1), name, &options, &group), LOCKSTEP_ERROR_TOO_LARGE);
    assert_int_equal(join(1, NULL), LOCKSTEP_ERROR_INVALID);
    const struct lockstep_group_options bad[] = {
        {.size = 0},
        {sizeof options, .save = save},
        {sizeof options, .mark = &(struct lockstep_mark){0}},
        {sizeof options, .save = save, .restore = restore, .mark = &(struct lockstep_mark){.member_count = 33}},
    };
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(lockstep_group_join(station_of(1), "new", &bad[i], &group), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_group_multicast(group, 6, LOCKSTEP_SAFE, "", 0), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_group_multicast(group, LOCKSTEP_FIFO, 2, "", 0), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_group_multicast(group, LOCKSTEP_FIFO, LOCKSTEP_SAFE, NULL, 1), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_group_join(station_of(1), name + 1, &options, &group), LOCKSTEP_OK);
}

static void a_station_without_memory_stops_and_says_so(void **unused)
{
    (void)unused;
    begin((struct station_options){.datagram_bytes_max = 4000}, 2);
    trio.seats[2].heap = heap_init(heap_alloc(trio.heap, 8 * MIB), 8 * MIB);
    trio_start(&trio, 3);
    members[1].ballast_size = 9 * MIB;
    join(3, NULL);
    trio_run(&trio, 3000);
    assert_non_null(strstr(station_failure(station_of(3)), "memory_bytes_max"));
    assert_int_equal(cast(3, 1), LOCKSTEP_ERROR_CLOSED);
    expect_told(1, "=1=2+3; =1=2!3; ");
}

/* A protocol that logs: virtual synchrony, which also stores a record for each request. */
static struct {
    void (*step)(void *self, const struct event *event, struct effects *out);
    uint64_t requests, written, told;
    int error;
} logging;

static void logging_step(void *self, const struct event *event, struct effects *out)
{
    if (event->kind == EVENT_STORED) {
        logging.told = event->stored.position;
        return;
    }
    if (event->kind == EVENT_REQUEST) {
        logging.requests++;
        const struct effect_store record = {.position = out->next_position++, .tail = event->request.bytes};
        out->list[out->count++] = (struct effect){.kind = EFFECT_STORE, .store = record};
    }
    logging.step(self, event, out);
}

static int logging_store(void *context, const struct effect_store *record)
{
    assert_ptr_equal(context, &trio.seats[0]);
    assert_int_equal(record->position, ++logging.written);
    return logging.error;
}

static void records_go_to_the_host_and_a_failed_write_stops_the_station(void **unused)
{
    (void)unused;
    begin((struct station_options){0}, TRIO);
    logging.step = station_of(1)->protocol.step;
    station_of(1)->protocol.step = logging_step;
    station_of(1)->door.store = logging_store;
    for (uint64_t count = 1; count <= 3; count++) {
        assert_int_equal(cast(1, 10), LOCKSTEP_OK);
        trio_run(&trio, 5);
        assert_int_equal(members[2].messages, count);
        assert_true(logging.requests >= count);
        assert_int_equal(logging.told, logging.requests);
    }
    logging.error = ERROR_IO;
    assert_int_equal(cast(1, 10), LOCKSTEP_OK);
    trio_run(&trio, 5);
    assert_non_null(strstr(station_failure(station_of(1)), "could not store a record"));
    assert_int_equal(members[2].messages, 3);

    station_of(2)->protocol.step = logging_step;
    assert_int_equal(cast(2, 10), LOCKSTEP_OK);
    trio_run(&trio, 5);
    assert_non_null(strstr(station_failure(station_of(2)), "has no disk"));
}

int main(void)
{
    for (size_t i = 0; i < sizeof bytes; i += 61)
        bytes[i] = (uint8_t)(i >> 8);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(views_tell_who_came_and_went_and_why),
        cmocka_unit_test(a_lost_peer_is_not_waited_for),
        cmocka_unit_test(the_largest_message_passes_the_smallest_datagrams),
        cmocka_unit_test(a_large_message_may_be_sent_before_the_first_view),
        cmocka_unit_test(a_station_stops_when_it_meets_a_release_before_1_0),
        cmocka_unit_test(a_full_queue_is_busy_until_there_is_room),
        cmocka_unit_test(a_large_state_comes_while_others_send),
        cmocka_unit_test(a_far_member_waits_for_full_queues_only_once),
        cmocka_unit_test(a_restore_that_lasts_slows_the_senders_only_when_the_backlog_is_full),
        cmocka_unit_test(a_group_with_safe_messages_waits_for_a_silent_member_that_has_its_state),
        cmocka_unit_test(a_safe_message_outlasts_a_restart_during_a_partition),
        cmocka_unit_test(after_all_were_down_the_last_to_fail_is_awaited),
        cmocka_unit_test(fuse_groups_cost_no_message_and_have_a_limit),
        cmocka_unit_test(a_coordinator_needs_a_directory),
        cmocka_unit_test(ten_thousand_groups_cost_no_more_than_one),
        cmocka_unit_test(groups_that_all_have_left_are_forgotten),
        cmocka_unit_test(what_is_not_ours_is_counted),
        cmocka_unit_test(bad_arguments_are_refused),
        cmocka_unit_test(a_station_without_memory_stops_and_says_so),
        cmocka_unit_test(records_go_to_the_host_and_a_failed_write_stops_the_station),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
