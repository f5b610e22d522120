/* Where the front calls the part `multi` (core/part.h). */
#include "front/resp/core/front_wrapper.h"
#include "front/resp/multi/multi_state.h"
#include "front/resp/topics/topics.h"
#include "service/users/consistency_level.h"

/* A read that goes to the group of a WATCH is executed after it, and so can be sent along. */
static bool reads_behind_watch(const struct front_call *call)
{
    const struct connection *connection = call->connection;
    if (call->spec->kind != COMMAND_READ || !stretch_suits(call->spec) ||
        connection->consistency > CONSISTENCY_LINEARIZABLE ||
        (uint16_t)(connection->tail - multi_client_of(connection)->watch_slot) >= WATCH_FOLLOWERS_MAX)
        return false;
    struct key_owner owner = front_owner(node_directory(call->front->node), call->spec, &call->words);
    return owner.other == owner.group &&
           caller_must_wait(&call->front->access, &connection->caller, owner.group, true) == CALLER_GOES;
}

/* EXEC needs the versions, and another WATCH the place for its keys. */
static enum front_outcome admit(struct front_call *call)
{
    bool goes = multi_awaited_watch(call->connection) == NULL || call->spec->op == OP_UNWATCH ||
                reads_behind_watch(call);
    return goes ? FRONT_PASSED : front_stall(call->connection, &for_answers);
}

static bool attends_connection(const struct connection *connection)
{
    return front_multi_open(connection) || multi_awaited_watch(connection) != NULL;
}

static enum front_outcome take(struct front_call *call)
{
    return call->spec->op == OP_ONCE && front_is_exec(call) ? front_exec(call) : FRONT_PASSED;
}

static enum front_outcome collect(struct front_call *call)
{
    struct connection *connection = call->connection;
    if (call->spec->op == OP_SELECT) {
        /* Judged now: the commands behind it in the transaction are meant for that database. */
        const char *error = front_database_read(call_argument(call, 1), &connection->transaction->db);
        if (error != NULL)
            return front_refuse(call, error);
        connection->lacks &= (uint8_t)~LACKS_DATABASE;
    }
    bool travels = call->spec->kind != COMMAND_FRONT || call->spec->op == OP_ACL_SETUSER ||
                   call->spec->op == OP_ACL_DELUSER;
    if ((call->spec->flags & CMD_NO_MULTI) != 0 || (!travels && call->front->plain_of(call->spec->op) == NULL))
        return front_refuse(call, "ERR Command not allowed inside a transaction");
    if (topic_of_call(call, &(struct topic){0}))
        return front_refuse(call, TOPIC_IN_TRANSACTION);
    call->collected = true;
    front_multi_queue(call);
    return FRONT_DONE;
}

static enum front_outcome route(struct front_call *call)
{
    return front_multi_collects(call) ? collect(call) : FRONT_PASSED;
}

static struct span interpret(struct connection *connection, const struct slot *slot, const struct answer *answer,
                             struct span value)
{
    (void)answer;
    if (slot->meaning == MEANING_WATCH && slot != multi_awaited_watch(connection))
        return value.size > 0 && value.data[0] == '-' ? value : span_string("+OK\r\n");
    if (slot->meaning == MEANING_WATCH)
        return front_watch_answer(connection, value);
    /* What is collected by now may be a later transaction. Nothing follows one that needs its answer. */
    bool is_last = slot == connection_slot(connection, connection->tail - 1);
    return slot->meaning == MEANING_EXEC && is_last ? front_exec_answer(connection, value) : value;
}

static bool hear_count(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    if (connection_slot(connection, sequence)->kind != SLOT_WAIT)
        return false;
    front_wait_answer(connection, sequence, answer);
    return true;
}

const struct front_part multi_front_part = {
    .name = "multi",
    .connection_size = sizeof(struct multi_client),
    .on_connection[CONNECTION_BROKEN] = front_wait_free,
    .on_connection[CONNECTION_FREED] = front_wait_free,
    .gate[GATE_ADMIT] = admit,
    .gate[GATE_TAKE] = take,
    .gate[GATE_ROUTE] = route,
    .interpret = interpret,
    .attends_connection = attends_connection,
    .hear[ANSWER_LEAVES] = hear_count,
};
