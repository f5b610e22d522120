/* What the tests of Raft and of Paxos share: a group in the driver (protocol_driver.h), stepped by hand, and words for
 * leaders and their clients. What differs comes as a struct replica_subject. Here members are named by their places,
 * from 0; there is one group at a time.
 *
 * It checks on the way what no test should have to repeat: invariants after each step (check), that an index is
 * delivered with the same content everywhere (RAFT-5; PAX-4, MPX-1), one leader a term (RAFT-1), deliveries in order
 * and in rising time (MPX-2), messages that name entries only, and reads that see all that anybody had delivered when
 * they came (RAFT-8, MPX-4). */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_REPLICA_TESTING_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_REPLICA_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/hash.h"
#include "base/map.h"
#include "base/time.h"
#include "contract/spec.h"
#include "contract/text.h"
#include "protocol/consensus/shared/consensus_internal.h"
#include "testing/protocol_driver.h"

/* What is particular to one protocol: raft_testing.h, paxos_testing.h. */
struct replica_subject {
    const struct protocol *protocol;
    uint16_t entry;                        /* type of the records that are delivered and sent along */
    const char *stale_read, *two_at_index; /* tag of the rule, and what happened against it */
    const char *two_orderers;              /* the same; NULL: views of one number may have two */
    /* Checks a record against its delivery; a digest of what must be the same at this index everywhere. */
    uint64_t (*digest)(struct span record, const struct effect_deliver *deliver);
};

static inline struct consensus *replica_common(void *self)
{
    return self;
}

/* Of two that lead, the later one has the higher rank. */
static inline uint64_t replica_rank(const struct consensus *self)
{
    return *self->term;
}

/* What it promised is not on its disk yet. */
static inline bool replica_unstored(const struct consensus *self)
{
    return self->state_position > self->disk.stored;
}

/* How many reads wait in it: for a round, or to be delivered. */
static inline uint32_t replica_reads(const struct consensus *self)
{
    return self->reads.ready.count + self->reads.flying.count;
}

static struct replicas {
    const struct replica_subject *subject;
    struct tuning tuning;            /* of members that start from now on, … */
    uint32_t ablations;              /* … and their rules that are off */
    struct map chosen;               /* the indices that were delivered, … */
    struct map contents;             /* … and each with the digest of its entry */
    struct map orderers;             /* the views in which somebody ordered, where only one may */
    uint64_t delivered;              /* highest index delivered anywhere */
    bool violated;                   /* a rule did not hold: noted instead of failing when ablated */
    bool trace;                      /* print what happens */
    bool forgot[DRIVER_MEMBERS_MAX]; /* it lost its disk, and has not heard since that anything is stored */
    uint64_t next_number[DRIVER_MEMBERS_MAX], next_read[DRIVER_MEMBERS_MAX];
    struct map read_bounds[DRIVER_MEMBERS_MAX]; /* by number: the index that a read must see */
} replicas;

/* The service's state is a digest of all that was delivered, and the time of the last. */
static inline uint64_t replica_digest(const struct driver_member *member)
{
    return load_u64(member->state);
}

/* ---- what is checked on the way ---- */

/* Ablated runs are meant to break; others fail the test at once. */
static inline void replica_violation(const char *what)
{
    if (replicas.ablations == 0)
        fail_msg("%s", what);
    replicas.violated = true;
}

static inline bool replica_is_new(struct map *map, uint64_t key)
{
    uint32_t *value = map_at(map, key);
    assert_non_null(value);
    bool is_new = *value == MAP_NONE;
    *value = 0;
    return is_new;
}

static inline void replica_trace(struct driver *driver, const struct driver_member *member, const struct event *event)
{
    char text[256] = "", state[512];
    struct text out = text_begin(state, sizeof state);
    driver->protocol->print(member->self, &out);
    if (event->kind == EVENT_MESSAGE)
        message_print(protocol_message(driver->protocol, event->message.slot, event->message.type), event->message.body,
                      text, sizeof text);
    else if (event->kind == EVENT_STORED)
        snprintf(text, sizeof text, "%llu", (unsigned long long)event->stored.position);
    else if (event->kind == EVENT_RESTORE && event->restore.kind == RESTORE_RECORD)
        message_print(&driver->protocol->records.types[event->restore.type], event->restore.body, text, sizeof text);
    printf("%lld.%06lld node %u %s from %u %s | %s\n", (long long)(driver->now_ns / NS_PER_MS),
           (long long)(driver->now_ns % NS_PER_MS), member->spec.self, event_kind_name(event->kind),
           event->kind == EVENT_MESSAGE ? event->message.from.node : 0, text, state);
}

static inline void replica_stepped(struct driver *driver, struct driver_member *member, const struct event *event)
{
    if (driver->failed != NULL && replicas.ablations == 0)
        fail_msg("member %u: %s", driver->failed_node, driver->failed);
    replicas.forgot[member->spec.self - 1] &= member->stored == 0;
    if (replicas.trace && event->kind != EVENT_TURN)
        replica_trace(driver, member, event);
}

static inline void replica_check_send(const struct driver_member *member, const struct effect_send *send)
{
    for (uint64_t at = send->records_first; at != 0 && at <= send->records_last; at++) {
        assert_true(at <= member->last_position && at >= member->keep_from);
        assert_true(!member->has_pending || at >= member->pending_keep); /* it may go at any moment */
        assert_int_equal(driver_record(member, at)->type, replicas.subject->entry);
    }
}

static inline void replica_check_deliver(struct driver_member *member, const struct effect_deliver *deliver)
{
    assert_false(member->adopting);
    assert_true(deliver->time_ns >= (int64_t)load_u64(member->state + 8));
    if (deliver->kind == DELIVER_READ) {
        assert_int_equal(deliver->index, member->index);
        for (uint32_t i = 0; i < deliver->count; i++) {
            uint32_t bound = map_get(&replicas.read_bounds[member->spec.self - 1], deliver->first_number + i);
            if (bound != MAP_NONE && bound > member->index)
                replica_violation(replicas.subject->stale_read);
        }
        return;
    }
    assert_int_equal(deliver->index, member->index + 1);
    assert_true(deliver->record > 0 && deliver->record <= member->last_position);
    uint64_t digest = replicas.subject->digest(driver_record(member, deliver->record)->bytes, deliver);
    bool first = replica_is_new(&replicas.chosen, deliver->index);
    if (replica_is_new(&replicas.contents, hash_mix(deliver->index, digest)) && !first)
        replica_violation(replicas.subject->two_at_index);
    store_u64(member->state, hash_mix(replica_digest(member), digest));
    store_u64(member->state + 8, (uint64_t)deliver->time_ns);
    if (replicas.delivered < member->index + deliver->count)
        replicas.delivered = member->index + deliver->count;
}

static inline void replica_watch(struct driver *driver, struct driver_member *member, const struct effect *effect)
{
    (void)driver;
    assert_false(effect->kind == EFFECT_STORE && effect->store.position != member->last_position + 1);
    assert_false(effect->kind == EFFECT_CHECKPOINT && member->has_pending);
    assert_false(effect->kind == EFFECT_ADOPT && member->adopting);
    assert_false(effect->kind == EFFECT_REPLY && effect->reply.kind == REPLY_ANSWER);
    if (effect->kind == EFFECT_SEND)
        replica_check_send(member, &effect->send);
    if (effect->kind == EFFECT_DELIVER)
        replica_check_deliver(member, &effect->deliver);
    if (effect->kind == EFFECT_VIEW && effect->view.orderer == member->spec.self &&
        replicas.subject->two_orderers != NULL && !replica_is_new(&replicas.orderers, effect->view.number))
        replica_violation(replicas.subject->two_orderers);
    if (effect->kind == EFFECT_NOTE && replicas.trace)
        printf("  node %u: %s %llu\n", member->spec.self, effect->note.text, (unsigned long long)effect->note.value);
}

/* ---- lives and disks ---- */

/* A group of `count` members of this protocol, all down, with empty disks. Ends with driver_close. */
static inline void replica_create_of(struct driver *driver, const struct replica_subject *subject, uint32_t count,
                                     uint64_t seed, uint32_t ablations)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[64 << 20];
    struct heap *heap = heap_init(region, sizeof region);
    driver_open(driver, (struct driver_memory){heap, malloc, free}, subject->protocol, count, ablations, seed);
    driver->by_hand = true;
    driver->stepped = replica_stepped;
    driver->watch = replica_watch;
    driver->now_ns = NS_PER_S;
    driver->wall_ahead_ns = 999 * NS_PER_S;
    replicas = (struct replicas){.subject = subject, .ablations = ablations};
    spec_defaults(&replicas.tuning);
    replicas.tuning.heartbeat_ns = 20 * NS_PER_MS;
    replicas.tuning.election_timeout_ns = 100 * NS_PER_MS;
    replicas.tuning.log_entries_max = 1024;
    map_init(&replicas.chosen, heap);
    map_init(&replicas.contents, heap);
    map_init(&replicas.orderers, heap);
    for (uint32_t i = 0; i < count; i++)
        map_init(&replicas.read_bounds[i], heap);
}

/* Starts a member on what its disk holds. */
static inline void replica_start(struct driver *driver, uint32_t place, enum start_kind kind)
{
    struct driver_member *member = &driver->members[place];
    assert_null(member->self);
    member->spec.k = (driver->member_count - 1) / 2;
    member->spec.tuning = replicas.tuning;
    member->spec.ablations = replicas.ablations;
    replicas.next_number[place] = replicas.next_read[place] = 1;
    replicas.forgot[place] |= kind == START_AMNESIAC; /* node/ tells it again until the member has stored something */
    driver_restart(driver, place + 1, replicas.forgot[place] ? START_AMNESIAC : kind);
}

static inline void replica_step(struct driver *driver, uint32_t place, struct event event)
{
    driver_step(driver, place + 1, event);
}

/* The process dies; of the writes that were out a prefix up to `keep` survives (at least what was durable). */
static inline void replica_crash_keep(struct driver *driver, uint32_t place, uint64_t keep)
{
    struct driver_member *member = &driver->members[place];
    if (keep > member->stored)
        member->stored = keep < member->last_position ? keep : member->last_position;
    driver_crash(driver, place + 1);
    member->self = NULL;
}

static inline void replica_crash(struct driver *driver, uint32_t place)
{
    replica_crash_keep(driver, place, 0);
}

/* The disk is lost as well. */
static inline void replica_wipe(struct driver *driver, uint32_t place)
{
    replica_crash(driver, place);
    driver_lose_disk(driver, place + 1);
}

/* Damages the records from `first` to `last` of a member that is down. */
static inline void replica_damage(struct driver *driver, uint32_t place, uint64_t first, uint64_t last)
{
    for (uint64_t at = first; at <= last; at++)
        driver->members[place].records[at - 1].lost = true;
}

static inline void replica_stored(struct driver *driver, uint32_t place, uint64_t position)
{
    driver_stored(driver, place + 1, position);
}

static inline void replica_state(struct driver *driver, uint32_t place)
{
    driver_state(driver, place + 1);
}

/* The disk of a member fills up or gets room, and it hears of it, perhaps with the wish to cut its log. */
static inline void replica_room(struct driver *driver, uint32_t place, bool full, uint64_t cut)
{
    struct driver_member *member = &driver->members[place];
    replica_stored(driver, place, member->last_position);
    member->full = full;
    replica_step(driver, place,
                 (struct event){.kind = EVENT_STORED,
                                .stored = {.position = member->stored, .room_bytes = full ? 0 : 1 << 30, .cut = cut}});
}

/* A member hears how many bytes its disk has room for. */
static inline void replica_room_of(struct driver *driver, uint32_t place, uint64_t bytes)
{
    replica_step(driver, place,
                 (struct event){.kind = EVENT_STORED,
                                .stored = {.position = driver->members[place].stored, .room_bytes = bytes}});
}

/* ---- messages ---- */

/* A message made by hand, from a member of this incarnation. */
static inline void replica_inject(struct driver *driver, uint32_t from, uint32_t to, uint64_t incarnation,
                                  uint16_t type, const void *body)
{
    replica_step(
        driver, to,
        (struct event){.kind = EVENT_MESSAGE,
                       .message = {.from = {from + 1, 1}, .incarnation = incarnation, .type = type, .body = body}});
}

/* The latest message of this type that waits in the network for this member (0 to count - 1), decoded into `body`
 * (which borrows its bulk); false when there is none. */
static inline bool replica_find(struct driver *driver, uint32_t to, uint16_t type, void *body)
{
    for (uint32_t i = driver->message_count; i-- > 0;) {
        const struct driver_message *message = &driver->messages[i];
        if (message->to == to + 1 && message->type == type)
            return message_decode(&driver->protocol->messages.types[type], message->bytes, body);
    }
    return false;
}

/* How many messages of this type wait in the network for this member. */
static inline uint32_t replica_waiting(const struct driver *driver, uint32_t to, uint16_t type)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < driver->message_count; i++)
        count += driver->messages[i].to == to + 1 && driver->messages[i].type == type;
    return count;
}

/* Cuts a member off from all others, or joins it again. */
static inline void replica_isolate(struct driver *driver, uint32_t place, bool cut)
{
    for (uint32_t i = 0; i < driver->member_count; i++)
        driver->cut[place][i] = driver->cut[i][place] = cut && i != place;
}

static inline void replica_peer(struct driver *driver, uint32_t place, uint32_t other, enum peer_state state)
{
    replica_step(driver, place, (struct event){.kind = EVENT_PEER, .peer = {other + 1, state}});
}

/* ---- leaders ---- */

/* Makes this member campaign now: its election timer fires, whatever it hears. */
static inline void replica_campaign(struct driver *driver, uint32_t place)
{
    struct driver_member *member = &driver->members[place];
    uint16_t timer = CONSENSUS_TIMER_ELECTION;
    replica_common(member->self)->timer.deadline_ns = driver->now_ns;
    replica_common(member->self)->leader = 0;
    driver_disarm(member, timer);
    replica_step(driver, place, (struct event){.kind = EVENT_TIMEOUT, .timeout = {.name = timer}});
}

/* Lets every member forget that it heard a leader. */
static inline void replica_forget_leader(struct driver *driver)
{
    for (uint32_t i = 0; i < driver->member_count; i++) {
        void *self = driver->members[i].self;
        if (self != NULL && consensus_role(self) != CONSENSUS_LEADER)
            replica_common(self)->leader = 0;
    }
}

/* This member is elected, whatever it takes but the votes of others. */
static inline void replica_elect(struct driver *driver, uint32_t place)
{
    replica_forget_leader(driver);
    replica_campaign(driver, place);
    driver_pump(driver);
    assert_true(consensus_role(driver->members[place].self) == CONSENSUS_LEADER);
}

/* Place of the member that leads the highest term or round and is up, or -1. */
static inline int replica_leader(struct driver *driver)
{
    int found = -1;
    for (uint32_t i = 0; i < driver->member_count; i++) {
        const void *self = driver->members[i].self;
        if (self == NULL || consensus_role(self) != CONSENSUS_LEADER)
            continue;
        if (found < 0 || replica_rank(self) > replica_rank(driver->members[found].self))
            found = (int)i;
    }
    return found;
}

/* All start, and this one is elected. */
static inline void replica_begin_with(struct driver *driver, uint32_t leader)
{
    for (uint32_t i = 0; i < driver->member_count; i++)
        replica_start(driver, i, START_FIRST);
    replica_elect(driver, leader);
}

/* All start; with time a leader is elected. Returns its place. */
static inline uint32_t replica_begin(struct driver *driver)
{
    for (uint32_t i = 0; i < driver->member_count; i++)
        replica_start(driver, i, START_FIRST);
    driver_run(driver, 1000);
    int leader = replica_leader(driver);
    assert_true(leader >= 0);
    return (uint32_t)leader;
}

/* ---- clients ---- */

static inline size_t replica_bundle(uint8_t *bytes, uint32_t node, uint64_t incarnation, uint64_t number,
                                    uint32_t count)
{
    const struct bundle header = {
        .node = node, .count = count, .incarnation = incarnation, .first_number = number, .level = COMMAND_LEVEL};
    bundle_header_write(bytes, &header);
    for (uint32_t i = 0; i < count; i++)
        memset(bytes + BUNDLE_HEADER_SIZE + i * COMMAND_HEADER_SIZE, 0, COMMAND_HEADER_SIZE);
    return BUNDLE_HEADER_SIZE + count * COMMAND_HEADER_SIZE;
}

/* `count` (at most 8) updates of a session of `node`, handed in at this member. */
static inline void replica_update_of(struct driver *driver, uint32_t place, uint32_t node, uint64_t incarnation,
                                     uint64_t first_number, uint32_t count)
{
    uint8_t bytes[BUNDLE_HEADER_SIZE + 8 * COMMAND_HEADER_SIZE];
    size_t size = replica_bundle(bytes, node, incarnation, first_number, count);
    replica_step(driver, place,
                 (struct event){.kind = EVENT_REQUEST,
                                .request = {.kind = REQUEST_UPDATE,
                                            .origin = node == place + 1 ? 0 : node,
                                            .incarnation = incarnation,
                                            .first_number = first_number,
                                            .count = count,
                                            .bytes = span_of(bytes, size)}});
}

/* A client of this member sends `count` (at most 8) updates. */
static inline void replica_update(struct driver *driver, uint32_t place, uint32_t count)
{
    struct driver_member *member = &driver->members[place];
    replica_update_of(driver, place, place + 1, member->incarnation, replicas.next_number[place], count);
    replicas.next_number[place] += count;
}

static inline void replica_read(struct driver *driver, uint32_t place, uint32_t count)
{
    struct driver_member *member = &driver->members[place];
    for (uint32_t i = 0; i < count; i++)
        *map_at(&replicas.read_bounds[place], replicas.next_read[place] + i) = (uint32_t)replicas.delivered;
    uint64_t first = replicas.next_read[place];
    replicas.next_read[place] += count;
    replica_step(driver, place,
                 (struct event){.kind = EVENT_REQUEST,
                                .request = {.kind = REQUEST_READ,
                                            .incarnation = member->incarnation,
                                            .first_number = first,
                                            .count = count}});
}

#endif
