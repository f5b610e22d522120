/* The queues of parked requests (park.h). */
#include "front/resp/core/park.h"

#include "base/panic.h"
#include "front/resp/core/front_check.h"
#include "front/resp/core/front_internal.h"

static struct parked *parked_at(struct link *link)
{
    return LINK_OWNER(link, struct parked, link);
}

static struct connection *connection_of(struct parked *parked)
{
    return parked->reason->of_requests ? LINK_OWNER(parked, struct connection, parked)
                                       : LINK_OWNER(parked, struct connection, stall);
}

void park_init(struct front *front)
{
    for (struct park_queue *queue = front->parked.of; queue < front->parked.of + PARK_QUEUES; queue++) {
        list_init(&queue->list);
        queue->due_ns = PARK_FOR_EVER;
    }
}

static bool is_in(const struct parked *parked, enum park_queue_name queue)
{
    return parked->link.next != NULL && parked->reason->queue == queue;
}

bool is_parked(const struct connection *connection, enum park_queue_name queue)
{
    return is_in(&connection->parked, queue) || is_in(&connection->stall, queue);
}

/* Of a connection that is in that queue. */
static const struct parked *place_in(const struct connection *connection, enum park_queue_name queue)
{
    return is_in(&connection->parked, queue) ? &connection->parked : &connection->stall;
}

static void leave_queue(struct park_queues *queues, struct parked *parked)
{
    if (parked->link.next == NULL)
        return;
    enum park_queue_name queue = parked->reason->queue;
    if (queues->next == &parked->link)
        queues->next = parked->link.next;
    link_remove(&parked->link);
    if (--queues->of[queue].count == 0) {
        queues->of[queue].due_ns = PARK_FOR_EVER;
        queues->in_use &= ~(1U << queue);
    }
}

void unpark(struct connection *connection, enum park_queue_name queue)
{
    if (!is_in(&connection->parked, queue))
        return;
    leave_queue(&connection->front->parked, &connection->parked);
    connection->parked.reason = NULL;
}

void park(struct connection *connection, const struct wait_reason *reason, int64_t due_ns)
{
    struct park_queues *queues = &connection->front->parked;
    struct park_queue *queue = &queues->of[reason->queue];
    struct parked *parked = reason->of_requests ? &connection->parked : &connection->stall;
    invariant(reason->queue != PARK_NOWHERE || (due_ns == PARK_FOR_EVER && !reason->of_requests),
              "only a queue has deadlines, and resumes requests");
    if (!is_in(parked, reason->queue))
        leave_queue(queues, parked);
    if (parked->link.next == NULL && reason->queue != PARK_NOWHERE) {
        list_append(&queue->list, &parked->link);
        queue->count++;
        queues->in_use |= 1U << reason->queue;
    }
    parked->reason = reason;
    parked->due_ns = due_ns;
    if (due_ns < queue->due_ns)
        queue->due_ns = due_ns;
    if (reason->of_requests)
        return;
    connection->told_full = true;
    connection_tell_parts(connection, CONNECTION_STALLED);
}

void park_hasten(struct connection *connection, enum park_queue_name queue, int64_t due_ns)
{
    const struct parked *parked = place_in(connection, queue);
    if (is_in(parked, queue) && due_ns < parked->due_ns)
        park(connection, parked->reason, due_ns);
}

void park_wake_all(struct front *front, enum park_queue_name name)
{
    struct park_queue *queue = &front->parked.of[name];
    for (struct link *at = queue->list.next; at != &queue->list; at = at->next)
        parked_at(at)->due_ns = queue->due_ns = PARK_AT_ONCE;
}

struct connection *park_first(const struct front *front, enum park_queue_name queue)
{
    const struct link *list = &front->parked.of[queue].list;
    return list_is_empty(list) ? NULL : connection_of(parked_at(list->next));
}

struct connection *park_behind(const struct connection *connection, enum park_queue_name queue)
{
    invariant(is_parked(connection, queue), "only a connection in a queue has others behind it");
    struct link *next = place_in(connection, queue)->link.next;
    return next == &connection->front->parked.of[queue].list ? NULL : connection_of(parked_at(next));
}

void park_go_on(struct connection *connection)
{
    invariant(connection->stall.reason != NULL, "only a stalled connection is told to go on");
    leave_queue(&connection->front->parked, &connection->stall);
    connection->active_ns = connection->front->now_ns; /* it was not idle while it waited */
    connection_list_add(connection, LIST_RUNNABLE);
}

void front_unstall(struct connection *connection)
{
    const struct wait_reason *reason = connection->stall.reason;
    if (reason != NULL && reason->is_over != NULL && reason->is_over(connection) && !connection->ending)
        connection_list_add(connection, LIST_RUNNABLE);
}

void park_end_stall(struct connection *connection)
{
    leave_queue(&connection->front->parked, &connection->stall);
    connection->stall.reason = NULL;
}

void park_abandon(struct connection *connection)
{
    const struct wait_reason *reason = connection->parked.reason;
    if (reason != NULL && reason->ends_itself)
        park(connection, reason, PARK_AT_ONCE);
    else if (reason != NULL && connection->broken)
        unpark(connection, reason->queue);
    if (connection->broken)
        leave_queue(&connection->front->parked, &connection->stall);
}

static void resume_due(struct front *front, struct park_queue *queue)
{
    for (struct link *at = queue->list.next; at != &queue->list; at = front->parked.next) {
        struct parked *parked = parked_at(at);
        front->parked.next = at->next;
        if (parked->due_ns <= front->now_ns)
            (parked->reason->resume != NULL ? parked->reason->resume : park_go_on)(connection_of(parked));
    }
    queue->due_ns = PARK_FOR_EVER;
    for (struct link *at = queue->list.next; at != &queue->list; at = at->next)
        if (parked_at(at)->due_ns < queue->due_ns)
            queue->due_ns = parked_at(at)->due_ns;
}

void park_turn(struct front *front)
{
    for (int name = 0; front->parked.in_use >> name != 0; name++)
        if (front->parked.of[name].due_ns <= front->now_ns)
            resume_due(front, &front->parked.of[name]);
}

/* Of a queue in which some are due already. */
static int64_t next_ns_beside_held_up(const struct front *front, const struct park_queue *queue)
{
    int64_t next_ns = PARK_FOR_EVER;
    for (struct link *at = queue->list.next; at != &queue->list; at = at->next) {
        struct parked *parked = parked_at(at);
        if (parked->due_ns > front->now_ns)
            next_ns = parked->due_ns < next_ns ? parked->due_ns : next_ns;
        else if (parked->reason->is_held_up == NULL || !parked->reason->is_held_up(connection_of(parked)))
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

static const char *check_queue(const struct park_queue *queue, int name)
{
    uint32_t count = 0;
    for (struct link *at = queue->list.next; at != &queue->list && count <= queue->count; at = at->next, count++) {
        const struct parked *parked = parked_at(at);
        if (parked->reason == NULL || (int)parked->reason->queue != name)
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
    for (int name = 0; name < PARK_QUEUES; name++)
        if (front->parked.of[name].count != 0 || !list_is_empty(&front->parked.of[name].list))
            in_use |= 1U << name;
    for (uint32_t left = in_use; left != 0; left &= left - 1) {
        const char *broken = check_queue(&front->parked.of[__builtin_ctz(left)], __builtin_ctz(left));
        if (broken != NULL)
            return broken;
    }
    if (in_use != front->parked.in_use)
        return "WAITERS-2 the queues that turns visit are not those with parked requests";
    return NULL;
}
