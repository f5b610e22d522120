/* Writes that are tried as reads (front_trial.h). */
#include "base/panic.h"
#include "front/resp/core/front_trial.h"
#include "node/node_shards.h"

enum {
    TRIAL_BYTES_MAX = 512, /* of a command: it may be copied and executed three times */
    LOOK_REST = 3,         /* chances that pass after a real write, so that few of those pay for a look */
};

static bool is_value(struct span answer)
{
    return answer.size > 0 && answer.data[0] != '-' && !await_is_deferred(answer);
}

/* Another service may do anything with a write that comes as a read. */
static bool has_keyspace(const struct front *front, uint32_t group)
{
    struct node_group_status status;
    return node_group_status(front->node, group, &status) &&
           (strcmp(status.spec->service->name, "kv+groups") == 0 || strcmp(status.spec->service->name, "kv") == 0);
}

static bool is_futile_here(const struct front_call *call, uint32_t group)
{
    struct front *front = call->front;
    buffer_clear(&front->other);
    buffer_clear(&front->value);
    return front_encode_call(&front->other, call) &&
           node_read_local(front->node, group, buffer_span(&front->other), &front->value) &&
           is_value(buffer_span(&front->value));
}

bool trial_is_promising(const struct front_call *call, uint32_t group)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    if (connection->caller.trials == 0 && connection_unanswered(connection) > 0)
        return false;
    if (connection->trial_rest > 0) {
        connection->trial_rest--;
        return false;
    }
    /* Who listens would hear of the command more than once. */
    if (connection->listener != NULL || (front->door.notices_wanted & WANTS_COMMANDS) != 0)
        return false;
    if (front_encoded_size(&call->words, 1) > TRIAL_BYTES_MAX || !node_request_room(front->node, group, true))
        return false;
    if (connection->caller.trials > 0)
        return connection->caller.group == group && !connection->has_failed_trials;
    bool futile = has_keyspace(front, group) && is_futile_here(call, group);
    connection->trial_rest = futile ? 0 : LOOK_REST;
    return futile;
}

static bool keep_command(struct front *front, struct slot *slot)
{
    struct command command;
    if (!node_answered_command(front->node, &command) ||
        (slot->bytes = heap_alloc(front->heap, command.whole.size)) == NULL)
        return false;
    slot->size = command.whole.size;
    memcpy(slot->bytes, command.whole.data, slot->size);
    return true;
}

bool trial_failed(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    invariant(connection->caller.trials > 0, "a trial counts until it is answered");
    bool counts = answer->kind != ANSWER_VALUE || (sequence == connection->head && is_value(answer->bytes));
    if (!counts && !connection->broken && !keep_command(connection->front, connection_slot(connection, sequence)))
        connection_break(connection);
    if (counts || connection->broken) {
        connection->caller.trials--;
        return false;
    }
    connection->trial_rest = TRIAL_REST;
    connection->has_failed_trials = true;
    return true;
}

static void hand_in(struct connection *connection, uint32_t sequence)
{
    struct front *front = connection->front;
    struct slot *slot = connection_slot(connection, sequence);
    const char *error = NULL;
    front_set_follows(slot->bytes, connection->caller.updates > 0);
    if (!node_reach_group(front->node, connection->caller.group))
        error = "-TRYAGAIN the group is no longer on this node; nothing was executed\r\n";
    else if (!access_hand_in(&front->access, connection->caller.group, false, span_of(slot->bytes, slot->size),
                             connection_cookie(connection, sequence)))
        error = "-OOM no memory left to hold the request\r\n";
    heap_free(front->heap, slot->bytes);
    slot->bytes = NULL;
    slot->kind = SLOT_UPDATE;
    connection->caller.trials--;
    connection->caller.reads--;
    if (error == NULL) {
        front_submitted(connection, connection->caller.group, true);
        return;
    }
    front_count_command(front, slot->op, FATE_REJECTED, 0);
    connection_answer(connection, sequence, span_string(error));
}

static bool lacks_room(const struct connection *connection)
{
    return !node_request_room(connection->front->node, connection->caller.group, false);
}

/* Those that find no room are parked again when the others are answered. */
static void hand_in_all(struct connection *connection)
{
    for (uint32_t at = connection->head; connection->caller.trials > 0 && !connection->broken; at++) {
        const struct slot *slot = connection_slot(connection, at);
        if (lacks_room(connection))
            return;
        if (slot->kind == SLOT_READ && !slot->answered)
            hand_in(connection, at);
        if (connection->pending > 0)
            unpark(connection, PARK_TRIALS);
    }
    unpark(connection, PARK_TRIALS);
    connection->has_failed_trials = false;
    front_unstall(connection);
}

void trials_go_on(struct connection *connection)
{
    static const struct wait_reason failed = {
        .queue = PARK_TRIALS, .of_requests = true, .resume = hand_in_all, .is_held_up = lacks_room};
    if (connection->pending == 0 && !connection->broken)
        park(connection, &failed, PARK_AT_ONCE);
}
