/* Where the front calls the part `handover` (core/part.h). */
#include "front/resp/handover/handover_client.h"

static void free_state(struct front *front)
{
    heap_free(front->heap, front->handover.marks);
}

static void arrive(struct front *front)
{
    if (front->handover.arrives)
        handover_arrive_turn(front);
}

static void leave(struct front *front)
{
    if (front->handover.leaves)
        handover_leave_turn(front);
}

static int64_t next_ns(const struct front *front)
{
    return front->handover.patience_ns != 0 ? front->handover.patience_ns : INT64_MAX;
}

static bool is_idle(const struct front *front)
{
    return !front->handover.arrives && !front->handover.leaves;
}

static void free_arrival(struct connection *connection)
{
    heap_free(connection->front->heap, handover_client_of(connection)->arrival);
    handover_client_of(connection)->arrival = NULL;
}

static struct span interpret(struct connection *connection, const struct slot *slot, const struct answer *answer,
                             struct span value)
{
    if (slot->meaning == MEANING_WITHDRAWN)
        handover_withdrawn(connection, answer);
    else if (slot->meaning == MEANING_SUBSCRIBED_AGAIN && front_fate_of(value) != FATE_DONE)
        connection_end(connection);
    return value;
}

const struct front_part handover_front_part = {
    .name = "handover",
    .connection_size = sizeof(struct handover_client),
    .free = free_state,
    .turn[PHASE_ASKS] = arrive,
    .turn[PHASE_ENDS] = leave,
    .next_ns = next_ns,
    .is_idle = is_idle,
    .on_connection[CONNECTION_UNKNOWN_SUBSCRIBER] = handover_subscribe_again,
    .on_connection[CONNECTION_FREED] = free_arrival,
    .interpret = interpret,
};
