/* Where the front calls the part `multi` (core/part.h). */
#include "front/resp/core/front_wrapper.h"
#include "front/resp/multi/multi_state.h"
#include "front/resp/topics/topics.h"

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
    .gate[GATE_TAKE] = take,
    .gate[GATE_ROUTE] = route,
    .interpret = interpret,
    .attends_connection = front_multi_open,
    .hear[ANSWER_LEAVES] = hear_count,
};
