/* For tests and the fuzz target: three stations on a network that loses nothing, and takes no time unless it is
 * given a delay. */
#ifndef LOCKSTEP_GROUP_STATION_TESTING_H
#define LOCKSTEP_GROUP_STATION_TESTING_H

#include "base/error.h"
#include "base/panic.h"
#include "base/time.h"
#include "lib/group/station_internal.h"

enum { TRIO = 3 };

struct trio {
    struct heap *heap;
    struct station_options options; /* of all */
    const struct journal_door *journals;
    struct seat {
        struct trio *trio;
        struct lockstep_station *station; /* NULL: down */
        struct heap *heap;                /* NULL: the trio's */
        struct buffer inbox;              /* datagrams, each behind its u32 size */
        struct buffer delayed;            /* those on their way, each behind its u64 time of arrival too */
        int64_t turn_ns;
        int locks, wakes;
    } seats[TRIO];
    struct buffer reading;
    int64_t now_ns;
    int64_t delay_ns; /* half a round trip */
    uint64_t datagrams, bytes;
};

static inline void trio_send(void *context, const uint32_t *to, uint32_t count,
                             const struct span parts[STATION_DATAGRAM_PARTS])
{
    struct trio *trio = ((struct seat *)context)->trio;
    size_t size = parts[0].size + parts[1].size + parts[2].size;
    for (uint32_t i = 0; i < count; i++) {
        struct seat *seat = &trio->seats[to[i] - 1];
        struct buffer *inbox = trio->delay_ns > 0 ? &seat->delayed : &seat->inbox;
        invariant(buffer_reserve(inbox, 13 + size), "a test has room");
        if (trio->delay_ns > 0)
            store_u64(buffer_grow(inbox, 8), (uint64_t)(trio->now_ns + trio->delay_ns));
        store_u32(buffer_grow(inbox, 4), (uint32_t)size);
        for (int part = 0; part < STATION_DATAGRAM_PARTS; part++)
            buffer_append(inbox, parts[part].data, parts[part].size);
    }
    trio->datagrams += count;
    trio->bytes += count * size;
}

static inline void trio_wake(void *context)
{
    struct seat *seat = context;
    seat->turn_ns = seat->trio->now_ns;
    seat->wakes++;
}

static inline void trio_lock(void *context)
{
    ((struct seat *)context)->locks++;
}

static inline void trio_unlock(void *context)
{
    invariant(((struct seat *)context)->locks-- > 0, "only what is locked is unlocked");
}

/* Starts that one, from 1 on, or starts it again. Its tag is 100 times its id. */
static inline struct lockstep_station *trio_start(struct trio *trio, uint32_t id)
{
    static const uint32_t nodes[TRIO] = {1, 2, 3};
    struct seat *seat = &trio->seats[id - 1];
    struct station_options options = trio->options;
    options.self = id;
    options.nodes = nodes;
    options.node_count = TRIO;
    options.incarnation = (uint64_t)trio->now_ns + 1;
    options.tag = 100 * id;
    struct station_door door = {.context = seat,
                                .send = trio_send,
                                .wake = trio_wake,
                                .lock = trio_lock,
                                .unlock = trio_unlock,
                                .journals = trio->journals};
    const char *why;
    struct heap *heap = seat->heap != NULL ? seat->heap : trio->heap;
    invariant(station_create(heap, &options, &door, trio->now_ns, &seat->station, &why) == OK, "a station starts");
    seat->turn_ns = trio->now_ns;
    return seat->station;
}

/* Nobody is started yet. */
static inline void trio_init(struct trio *trio, struct heap *heap, struct station_options options)
{
    *trio = (struct trio){.heap = heap, .options = options};
    buffer_init(&trio->reading, heap);
    for (int i = 0; i < TRIO; i++) {
        trio->seats[i].trio = trio;
        buffer_init(&trio->seats[i].inbox, heap);
        buffer_init(&trio->seats[i].delayed, heap);
    }
}

/* Moves the delayed datagrams that are due into the inbox. */
static inline void trio_arrive(struct seat *seat)
{
    struct buffer *delayed = &seat->delayed;
    size_t at = 0;
    for (size_t size; at < delayed->size && (int64_t)load_u64(delayed->data + at) <= seat->trio->now_ns;
         at += 8 + size) {
        size = 4 + load_u32(delayed->data + at + 8);
        invariant(buffer_append(&seat->inbox, delayed->data + at + 8, size), "a test has room");
    }
    if (at > 0)
        memmove(delayed->data, delayed->data + at, delayed->size -= at);
}

/* Each reads what has come, and has a turn if one is due. Returns when the next round is. */
static inline int64_t trio_round(struct trio *trio)
{
    for (struct seat *seat = trio->seats; seat < trio->seats + TRIO; seat++) {
        trio_arrive(seat);
        struct buffer inbox = seat->inbox;
        seat->inbox = trio->reading;
        for (size_t at = 0; seat->station != NULL && at < inbox.size; at += 4 + load_u32(inbox.data + at))
            station_receive(seat->station, span_of(inbox.data + at + 4, load_u32(inbox.data + at)), trio->now_ns);
        if (seat->station != NULL && (inbox.size > 0 || seat->turn_ns <= trio->now_ns))
            seat->turn_ns = station_turn(seat->station, trio->now_ns);
        buffer_clear(&inbox);
        trio->reading = inbox;
    }
    int64_t next_ns = INT64_MAX;
    for (struct seat *seat = trio->seats; seat < trio->seats + TRIO; seat++) {
        int64_t due_ns = seat->inbox.size > 0 ? trio->now_ns : seat->turn_ns;
        if (seat->delayed.size > 0 && (int64_t)load_u64(seat->delayed.data) < due_ns)
            due_ns = (int64_t)load_u64(seat->delayed.data);
        next_ns = seat->station != NULL && due_ns < next_ns ? due_ns : next_ns;
    }
    return next_ns;
}

/* A round takes 100 microseconds. */
static inline void trio_run(struct trio *trio, int64_t for_ms)
{
    for (int64_t end_ns = trio->now_ns + for_ms * NS_PER_MS; trio->now_ns < end_ns;) {
        int64_t next_ns = trio_round(trio), soonest_ns = trio->now_ns + 100 * NS_PER_US;
        trio->now_ns = next_ns < soonest_ns ? soonest_ns : next_ns < end_ns ? next_ns : end_ns;
    }
}

#endif
