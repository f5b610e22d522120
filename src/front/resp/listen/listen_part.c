/* Where the front calls the part `listen` (core/part.h). */
#include "front/resp/listen/listen_state.h"
#include "front/resp/listen/listen_unnoticed.h"

enum { PUSH_KEPT_MAX = 1 << 20 };

static void turn(struct front *front)
{
    struct listening *listening = &front->listening;
    if (listening->pool.garbage != NULL)
        items_collect(&listening->pool, LISTENING_COLLECT_BYTES);
    events_hold_turn(front);
    events_round_turn(front);
    if (listening->flow_until_ns != 0)
        listen_flow_turn(front);
    listen_order_turn(front);
    listen_vouch_turn(front);
    if (front->door.notices_wanted == 0)
        return;
    listening_want_notices(front);
    listen_keys_trim(front);
    if (listening->push.capacity > PUSH_KEPT_MAX)
        buffer_free(&listening->push);
}

static bool init(struct front *front)
{
    listening_init(front);
    listen_of(front)->noted_keys = front->listening.keys;
    front->door.noticed = listen_noticed;
    return true;
}

static void free_state(struct front *front)
{
    heap_free(front->heap, listen_of(front)->noted);
    events_free(front);
    listening_free(front);
}

static int64_t next_ns(const struct front *front)
{
    const struct listening *listening = &front->listening;
    if (listen_keys_over(front))
        return front->now_ns;
    int64_t at_ns = front_earlier_ns(listening->flow_until_ns > 0 ? listening->flow_until_ns : INT64_MAX,
                                     listening->order.round_end_ns != 0 ? listening->order.round_end_ns : INT64_MAX);
    at_ns = front_earlier_ns(at_ns, front_earlier_ns(events_hold_next_ns(front), events_round_next_ns(front)));
    return front_earlier_ns(at_ns, listen_vouch_next_ns(front));
}

static enum front_outcome admit(struct front_call *call)
{
    return listen_allows(call, &call->front->value) ? FRONT_PASSED : front_refuse_value(call);
}

static enum front_outcome route(struct front_call *call)
{
    return listen_would_overtake(call) ? front_stall(call->connection, STALL_BARRIER) : FRONT_PASSED;
}

static bool is_idle(const struct front *front)
{
    if (listen_of(front)->events.held_count > 0 || listen_of(front)->events.phase != ROUND_NONE)
        return false;
    const struct listening *listening = &front->listening;
    return front->door.notices_wanted == 0 && listen_of(front)->vouching.until_ns == 0 &&
           listening->pool.garbage == NULL && listening->flow_until_ns == 0 && listening->order.round_end_ns == 0 &&
           !listening->order.in_input && front->queues[LIST_SUBSCRIBING].first == NULL &&
           front->queues[LIST_PUBLISHING].first == NULL;
}

static void answered(struct connection *connection)
{
    listen_forget_answered(connection);
    listener_answered(connection);
}

static void freed(struct connection *connection)
{
    listen_forget_keys(connection);
    listener_free(connection);
}

const struct front_part listen_front_part = {
    .name = "listen",
    .front_size = sizeof(struct listen_front),
    .connection_size = sizeof(struct listen_client),
    .init = init,
    .free = free_state,
    .turn[PHASE_ENDS] = turn,
    .next_ns = next_ns,
    .is_idle = is_idle,
    .on_connection[CONNECTION_ANSWERED] = answered,
    .on_connection[CONNECTION_FREED] = freed,
    .admit = admit,
    .route = route,
};
