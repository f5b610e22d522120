/* The queues of parked requests (park.h). */
#include "front/resp/core/park.h"

#include "front/resp/core/front_check.h"
#include "front/resp/core/front_internal.h"

static int place_of(enum park_reason reason)
{
    return reason < PARK_WAIT ? PARKED_COMMAND : PARKED_REQUESTS;
}

static struct parked *parked_at(struct link *link)
{
    return LINK_OWNER(link, struct parked, link);
}

static struct connection *connection_of(struct parked *parked)
{
    return LINK_OWNER(parked - place_of(parked->parking->reason), struct connection, parked);
}

void park_init(struct front *front)
{
    for (struct park_queue *queue = front->parked.of; queue < front->parked.of + PARK_REASONS; queue++) {
        list_init(&queue->list);
        queue->due_ns = PARK_FOR_EVER;
    }
}

bool is_parked(const struct connection *connection, enum park_reason reason)
{
    const struct parking *parking = connection->parked[place_of(reason)].parking;
    return parking != NULL && parking->reason == reason;
}

void unpark(struct connection *connection, enum park_reason reason)
{
    struct park_queues *queues = &connection->front->parked;
    struct parked *parked = &connection->parked[place_of(reason)];
    if (!is_parked(connection, reason))
        return;
    if (queues->next == &parked->link)
        queues->next = parked->link.next;
    link_remove(&parked->link);
    parked->parking = NULL;
    if (--queues->of[reason].count == 0) {
        queues->of[reason].due_ns = PARK_FOR_EVER;
        queues->in_use &= ~(1U << reason);
    }
}

void park(struct connection *connection, const struct parking *parking, int64_t due_ns)
{
    struct park_queue *queue = &connection->front->parked.of[parking->reason];
    struct parked *parked = &connection->parked[place_of(parking->reason)];
    if (parked->parking != parking) {
        if (parked->parking != NULL)
            unpark(connection, parked->parking->reason);
        parked->parking = parking;
        list_append(&queue->list, &parked->link);
        queue->count++;
        connection->front->parked.in_use |= 1U << parking->reason;
    }
    parked->due_ns = due_ns;
    if (due_ns < queue->due_ns)
        queue->due_ns = due_ns;
}

void park_hasten(struct connection *connection, enum park_reason reason, int64_t due_ns)
{
    const struct parked *parked = &connection->parked[place_of(reason)];
    if (is_parked(connection, reason) && due_ns < parked->due_ns)
        park(connection, parked->parking, due_ns);
}

void park_wake_all(struct front *front, enum park_reason reason)
{
    struct park_queue *queue = &front->parked.of[reason];
    for (struct link *at = queue->list.next; at != &queue->list; at = at->next)
        parked_at(at)->due_ns = queue->due_ns = PARK_AT_ONCE;
}

void park_abandon(struct connection *connection)
{
    park_hasten(connection, PARK_SPAN_WAIT, PARK_AT_ONCE);
    for (const struct parked *at = connection->parked; at < connection->parked + PARKED_PLACES; at++)
        if (at->parking != NULL && at->parking->reason != PARK_SPAN_WAIT)
            unpark(connection, at->parking->reason);
}

struct connection *park_first(const struct front *front, enum park_reason reason)
{
    const struct link *list = &front->parked.of[reason].list;
    return list_is_empty(list) ? NULL : connection_of(parked_at(list->next));
}

static void resume_due(struct front *front, struct park_queue *queue)
{
    for (struct link *at = queue->list.next; at != &queue->list; at = front->parked.next) {
        struct parked *parked = parked_at(at);
        front->parked.next = at->next;
        if (parked->due_ns <= front->now_ns)
            parked->parking->resume(connection_of(parked));
    }
    queue->due_ns = PARK_FOR_EVER;
    for (struct link *at = queue->list.next; at != &queue->list; at = at->next)
        if (parked_at(at)->due_ns < queue->due_ns)
            queue->due_ns = parked_at(at)->due_ns;
}

void park_turn(struct front *front)
{
    for (int reason = 0; front->parked.in_use >> reason != 0; reason++)
        if (front->parked.of[reason].due_ns <= front->now_ns)
            resume_due(front, &front->parked.of[reason]);
}

/* Of a queue in which some are due already. */
static int64_t next_ns_beside_held_up(const struct front *front, const struct park_queue *queue)
{
    int64_t next_ns = PARK_FOR_EVER;
    for (struct link *at = queue->list.next; at != &queue->list; at = at->next) {
        struct parked *parked = parked_at(at);
        if (parked->due_ns > front->now_ns)
            next_ns = parked->due_ns < next_ns ? parked->due_ns : next_ns;
        else if (parked->parking->is_held_up == NULL || !parked->parking->is_held_up(connection_of(parked)))
            return front->now_ns;
    }
    return next_ns;
}

int64_t park_next_ns(const struct front *front)
{
    int64_t next_ns = PARK_FOR_EVER;
    for (uint32_t left = front->parked.in_use; left != 0; left &= left - 1) {
        const struct park_queue *queue = &front->parked.of[__builtin_ctz(left)];
        int64_t due_ns = queue->due_ns > front->now_ns ? queue->due_ns : next_ns_beside_held_up(front, queue);
        next_ns = due_ns < next_ns ? due_ns : next_ns;
    }
    return next_ns;
}

static const char *check_queue(const struct park_queue *queue, int reason)
{
    uint32_t count = 0;
    for (struct link *at = queue->list.next; at != &queue->list && count <= queue->count; at = at->next, count++) {
        const struct parked *parked = parked_at(at);
        if (parked->parking == NULL || (int)parked->parking->reason != reason)
            return "WAITERS-2 a request is in the queue of a reason for which it is not parked";
        if (parked->due_ns < queue->due_ns)
            return "WAITERS-2 a parked request is due earlier than its queue knows";
    }
    return count != queue->count ? "WAITERS-2 a queue of parked requests has lost or gained one" : NULL;
}

const char *park_check(const struct front *front)
{
    uint32_t in_use = 0;
#pragma GCC unroll 16
    for (int reason = 0; reason < PARK_REASONS; reason++)
        if (front->parked.of[reason].count != 0 || !list_is_empty(&front->parked.of[reason].list))
            in_use |= 1U << reason;
    for (uint32_t left = in_use; left != 0; left &= left - 1) {
        const char *broken = check_queue(&front->parked.of[__builtin_ctz(left)], __builtin_ctz(left));
        if (broken != NULL)
            return broken;
    }
    if (in_use != front->parked.in_use)
        return "WAITERS-2 the queues that turns visit are not those with parked requests";
    return NULL;
}
