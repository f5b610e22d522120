/* Where the front calls the part `listen` (core/part.h). */
#include "front/resp/core/front_wrapper.h"
#include "front/resp/listen/listen_split.h"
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
    return listen_would_overtake(call) ? front_stall(call->connection, &for_answers) : FRONT_PASSED;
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

/* With the front's own commands, these are all that front_may_publish and listen_executed look at. */
static bool attends_op(const struct command_spec *spec)
{
    return (spec->flags & CMD_PUBSUB) != 0 || spec->group == GROUP_SCRIPTING;
}

static bool attends_connection(const struct connection *connection)
{
    return connection->listener != NULL;
}

static bool attends_all(const struct front *front)
{
    return front->listening.order.keyspace;
}

static enum front_outcome keep_order(struct front_call *call)
{
    if (front_op_subscribes(call->spec->op))
        return front_subscribe(call);
    if (!front_may_publish(call))
        return FRONT_PASSED;
    bool through_default_log = call->group == 0 && call->spec->kind != COMMAND_READ &&
                               !topic_of_call(call, &(struct topic){0});
    return listen_order_holds(call->connection, through_default_log) ? FRONT_STALL : FRONT_PASSED;
}

static bool lifts_barrier(struct connection *connection, const struct command_spec *spec)
{
    return !connection->scatters && listen_may_follow(connection, spec);
}

static void attempted(const struct front_call *call, const struct front_attempt *attempt)
{
    if (call->front->door.notices_wanted != 0 && attempt->done && call->spec != NULL)
        listen_executed(call, attempt->submitted);
}

/* The write that ends the wait of an XREAD invalidates its stream, and has no notice of what the waiter reads. */
static void track_awaited_streams(struct connection *connection, const struct slot *slot)
{
    struct command command;
    if (slot->op != OP_XREAD || !command_open(buffer_span(&connection->blocking), &command) ||
        (command.flags & KV_FLAG_TRACKED) == 0)
        return;
    struct command_keys keys = command_keys_of(command_by_op(command.op), &command);
    for (struct span key; command_keys_next(&keys, &key);)
        listen_track(connection, key);
}

static bool keep_cache_right(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    if (answer->unnoticed) {
        listen_unnoticed(connection, sequence);
    } else if (connection->listener != NULL && answer->kind == ANSWER_VALUE) {
        listen_split_answer(connection, sequence, answer->group);
        if (connection->held)
            track_awaited_streams(connection, connection_slot(connection, sequence));
    }
    return false;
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
    .on_connection[CONNECTION_STALLED] = listen_order_note_stalled,
    .on_connection[CONNECTION_ANSWERED] = answered,
    .on_connection[CONNECTION_FREED] = freed,
    .gate[GATE_ADMIT] = admit,
    .gate[GATE_ROUTE] = route,
    .attends_op = attends_op,
    .attends_connection = attends_connection,
    .attends_all = attends_all,
    .gate[GATE_GROUP] = keep_order,
    .lifts_barrier = lifts_barrier,
    .attempted = attempted,
    .hear[ANSWER_LEAVES] = keep_cache_right,
};
