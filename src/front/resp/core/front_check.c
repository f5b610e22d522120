/* The invariants of connections (front_check.h): the order of their replies, and that none waits in vain. */
#include "front/resp/core/front_check.h"

#include "front/resp/core/front_parts.h"

/* ---- the order of replies ---- */

struct slot_counts {
    uint32_t reads, updates, trials, deferred;
};

static const char *check_slot(const struct slot *slot, struct slot_counts *before)
{
    if (slot->answered)
        return slot->deferred || (slot->bytes == NULL) != slot->silent
                   ? "REPLIES-2 an answer that came before its turn is lost, or its request is to be submitted again"
                   : NULL;
    if (slot->deferred && slot->bytes == NULL)
        return "REPLIES-2 a deferred request has lost its command";
    if (slot->kind == SLOT_UPDATE && slot->meaning == MEANING_WRITE && !slot->deferred && before->reads > 0)
        return "REPLIES-3 a write is with the node, and may overtake an earlier read of its connection";
    before->reads += slot->kind == SLOT_READ;
    before->updates += slot->kind == SLOT_UPDATE;
    before->trials += slot->kind == SLOT_READ && slot->meaning == MEANING_WRITE;
    before->deferred += slot->deferred;
    return NULL;
}

static const char *check_replies(const struct connection *connection)
{
    struct slot_counts counts = {0};
    if (connection_unanswered(connection) > connection->slot_capacity)
        return "REPLIES-1 a connection has more unanswered requests than slots";
    for (uint32_t at = connection->head; at != connection->tail; at++) {
        const struct slot *slot = &connection->slots[at & (connection->slot_capacity - 1)];
        if (at == connection->head && slot->answered)
            return "REPLIES-1 the answer to a connection's oldest request is kept back";
        const char *broken = check_slot(slot, &counts);
        if (broken != NULL)
            return broken;
    }
    const struct caller *caller = &connection->caller;
    if (counts.reads != caller->reads || counts.updates != caller->updates || counts.trials != caller->trials ||
        counts.deferred != connection->deferred)
        return "REPLIES-4 the counts that keep a connection's requests in order differ from its slots";
    return NULL;
}

/* ---- who waits will go on ---- */

/* Will something happen that lets a stalled connection go on? */
static bool stall_will_end(const struct connection *connection)
{
    const struct wait_reason *reason = connection->stall.reason;
    return reason == NULL ||
           (reason->queue != PARK_NOWHERE ? is_parked(connection, reason->queue) : reason->will_end(connection));
}

static const char *check_waiting(const struct connection *connection)
{
    bool is_served = connection->pending > 0 || connection->parked.reason != NULL;
    if (connection->gone && !is_served)
        return "WAITERS-3 a connection whose client is gone will never be freed";
    if (connection->broken)
        return NULL;
    if (connection_unanswered(connection) > 0 && !is_served && !connection_is_in(connection, LIST_MEMORY))
        return "WAITERS-4 an unanswered request is neither with the node, nor parked, nor waiting for memory";
    if (!connection->ending && !connection_is_in(connection, LIST_RUNNABLE) && !stall_will_end(connection))
        return "WAITERS-5 a connection has stopped, and nothing will let it go on";
    return NULL;
}

/* ---- lists ---- */

static bool list_is_whole(const struct front *front, enum connection_list list, uint32_t members)
{
    const struct connection *previous = NULL;
    for (const struct connection *at = front->queues[list].first; at != NULL;) {
        if (members-- == 0 || !connection_is_in(at, list))
            return false;
        const struct connection_link *link = list < LIST_SUBSCRIBING ? &at->links[list]
                                                                     : &at->order->links[list - LIST_SUBSCRIBING];
        if (link->previous != previous)
            return false;
        previous = at;
        at = link->next;
    }
    return members == 0 && front->queues[list].last == previous;
}

static const char *check_connections(const struct front *front)
{
    uint32_t members[LIST_COUNT] = {0};
    unsigned in_use = 0; /* by what the connections or the lists say */
    for (uint32_t place = 0; place < front->place_count; place++) {
        const struct connection *connection = front->places[place].connection;
        if (connection == NULL)
            continue;
        const char *broken = connection->broken ? NULL : check_replies(connection);
        if (broken != NULL || (broken = check_waiting(connection)) != NULL)
            return broken;
        in_use |= connection->lists;
        for (unsigned lists = connection->lists; lists != 0; lists &= lists - 1)
            members[__builtin_ctz(lists)]++;
    }
#pragma GCC unroll 16
    for (int list = 0; list < LIST_COUNT; list++)
        if (front->queues[list].first != NULL || front->queues[list].last != NULL)
            in_use |= 1U << list;
    for (; in_use != 0; in_use &= in_use - 1)
        if (!list_is_whole(front, (enum connection_list)__builtin_ctz(in_use), members[__builtin_ctz(in_use)]))
            return "WAITERS-1 a list of connections differs from those that say they are in it";
    return NULL;
}

const char *front_check_core(const struct front *front)
{
    const char *broken = check_connections(front);
    if (broken == NULL)
        broken = park_check(front);
    return broken != NULL ? broken : reserve_check(front);
}

const char *front_check_sleepers(const struct front *front)
{
    if (front_parts_overslept(front) != NULL)
        return "WAITERS-6 a part of the front sleeps although it has work or a new deadline";
    if (front_parts_overlooked(front) != NULL)
        return "GATES-1 a part of the front must see commands, but its bit is not set";
    return NULL;
}

const char *front_check(const struct front *front)
{
    const char *broken = front_check_core(front);
    return broken != NULL ? broken : front_check_sleepers(front);
}
