/* Unpacked connections go on (handover.h).
 *
 * They wait until the node has a leader, the users and the state that they have seen, so that they are not refused for
 * its start, and no READONLY read goes back in time. Listeners hear meanwhile. The group has forgotten their
 * subscriptions with the former start, and is told them again, unknown to the client. */
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/handover/handover.h"
#include "front/resp/handover/handover_client.h"
#include "front/resp/handover/handover_format.h"
#include "front/resp/sentinel/sentinel.h"
#include "front/resp/sentinel/sentinel_state.h"
#include "node/remote/remote_marks.h"

static const int64_t PATIENCE_NS = 5 * NS_PER_S;

bool handover_arrives(const struct front *front)
{
    return front->handover.arrives;
}

/* From its own place on: the two are mostly made one after the other. */
static void find_redirect(const struct connection *connection)
{
    const struct front *front = connection->front;
    struct tracking *tracking = &connection->listener->tracking;
    for (uint32_t back = 0; back < front->place_count; back++) {
        tracking->redirect_place = (connection->place + front->place_count - back) % front->place_count;
        const struct connection *other = front->places[tracking->redirect_place].connection;
        if (other != NULL && other->caller.id == tracking->redirect_id)
            return;
    }
}

void handover_arrive_begin(struct front *front)
{
    struct handover *handover = &front->handover;
    for (uint32_t place = 0; place < front->place_count; place++) {
        const struct connection *connection = front->places[place].connection;
        if (connection != NULL && listener_tracking(connection).redirect_id != 0)
            find_redirect(connection);
        if (connection != NULL && listener_is_local(connection) && sentinel_of(front)->sentinel == NULL)
            (void)sentinel_look(front);
    }
    bool gapless = true;
    for (uint32_t i = 0; i < handover->mark_count; i++) {
        const struct handover_mark *mark = &handover->marks[i];
        gapless &= node_listen_again(front->node, mark->group, mark->index & ~HANDOVER_REMOTE,
                                     mark->index >= HANDOVER_REMOTE);
    }
    if (!gapless)
        listen_noticed(front, &(struct notices){.missed = true}, 0, 0);
    handover->arrives = true;
    front_wake(front, FRONT_PART_handover);
    handover->patience_ns = front->now_ns + PATIENCE_NS;
}

static bool waits_for_node(struct front *front)
{
    struct handover *handover = &front->handover;
    struct node_group_status status;
    uint64_t behind = listen_commands_behind(front);
    if (behind != handover->behind)
        handover->patience_ns = front->now_ns + PATIENCE_NS;
    handover->behind = behind;
    bool ready = behind == 0 && front->rights.users.confirmed && node_group_status(front->node, 0, &status) &&
                 status.member.orderer != 0 && node_directory(front->node)->version >= handover->directory_version;
    return !ready && front->now_ns < handover->patience_ns;
}

static void subscribe_again(struct connection *connection, unsigned kind)
{
    static const uint16_t ops[TOPIC_KINDS] = {OP_SUBSCRIBE, OP_PSUBSCRIBE, OP_SSUBSCRIBE};
    struct front_call call = {.front = connection->front, .connection = connection, .spec = command_by_op(ops[kind])};
    struct buffer *command = &call.front->other;
    uint32_t count = listener_count(connection, kind);
    buffer_clear(command);
    bool whole = command_begin(command, ops[kind], front_flags(connection), count) == 0;
    for (uint32_t place = 0; place < count; place++)
        whole = whole && command_argument(command, listener_name(connection, kind, place));
    if (whole)
        command_end(command, 0);
    connection->last_op = ops[kind];
    connection->silent_next++;
    struct slot *slot = whole ? front_submit_subscribing(&call) : NULL;
    if (slot != NULL)
        slot->meaning = MEANING_SUBSCRIBED_AGAIN;
    else
        connection_end(connection);
}

void handover_subscribe_again(struct connection *connection)
{
    handover_client_of(connection)->arrival = heap_alloc_zero(connection->front->heap,
                                                              sizeof *handover_client_of(connection)->arrival);
    connection->front->handover.arrives = true;
    front_wake(connection->front, FRONT_PART_handover);
    front_stall(connection, &for_handover);
    if (handover_client_of(connection)->arrival == NULL ||
        !listener_join(connection, AUDIENCE_SUBSCRIBERS, span_string("")))
        connection_end(connection);
}

/* False: it is to be called again. */
static bool arrive(struct connection *connection)
{
    struct arrival *arrival = handover_client_of(connection)->arrival;
    while (!connection->ending && connection_unanswered(connection) == 0 && arrival->topic_kind < TOPIC_KINDS) {
        if (listener_count(connection, arrival->topic_kind) > 0 && !listener_is_local(connection)) {
            if (!node_request_room(connection->front->node, 0, false))
                return false;
            subscribe_again(connection, arrival->topic_kind);
        }
        arrival->topic_kind++;
    }
    if (connection_unanswered(connection) > 0)
        return false;
    heap_free(connection->front->heap, arrival);
    handover_client_of(connection)->arrival = NULL;
    connection->asks_again = false;
    connection->active_ns = connection->front->now_ns;
    connection_list_add(connection, LIST_RUNNABLE);
    return true;
}

void handover_arrive_turn(struct front *front)
{
    struct handover *handover = &front->handover;
    if (handover->patience_ns != 0 && waits_for_node(front))
        return;
    handover->patience_ns = 0;
    if (handover->leaves)
        return;
    handover->arrives = false;
    for (uint32_t place = 0; place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        if (connection != NULL && handover_client_of(connection)->arrival != NULL && !connection->broken)
            handover->arrives |= !arrive(connection);
    }
}
