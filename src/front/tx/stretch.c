/* Pipelines over several shards.
 *
 * A pipeline takes effect in its order, so a command for another shard cannot be submitted before the earlier ones are
 * answered. Such a command and those behind it form a *stretch*: they wait in their slots as deferred requests do
 * (defer.c), and then run together as one transaction. Each gets its own reply. If the transaction fails without
 * effect, defer.c submits the commands shard by shard, so that each also gets its own error.
 *
 * In cluster client mode a pipeline keeps its order only within a slot. There a stretch needs no transaction: defer.c
 * submits all its commands in one turn. So they are all routed by the same table of slots, and those of one slot reach
 * one shard in their order, even during a split. */
#include "front/cluster/cluster.h"
#include "front/front_wrapper.h"
#include "front/tx/tx.h"
#include "node/node_shards.h"

enum { STRETCH_COMMAND_BYTES_MAX = 4096, STRETCH_COMMANDS_MAX = 1024, STRETCH_COMMANDS_MIN = 3 };

/* The others behave differently inside a transaction. */
bool stretch_suits(const struct command_spec *spec)
{
    return spec != NULL && spec->kind != COMMAND_FRONT && spec->first_key != 0 && tx_may_step(spec) &&
           (spec->flags & (CMD_BLOCKING | CMD_PUBSUB)) == 0 && spec->group != GROUP_SCRIPTING && spec->op != OP_SORT &&
           spec->op != OP_SORT_RO && spec->op != OP_ONCE_ACK && !front_wrapper_encodes(spec->op);
}

bool stretch_scatters(const struct connection *connection)
{
    return cluster_mode_of(connection) == CLIENT_MODE_CLUSTER &&
           directory_is_sharded(node_directory(connection->front->node));
}

/* A transaction makes no notices for monitors and client-side caches. A shard without a leader would hold up the whole
 * transaction, and with it the commands that come before its own. */
bool stretch_takes(const struct front_call *call, uint32_t group)
{
    const struct connection *connection = call->connection;
    return directory_is_sharded(node_directory(call->front->node)) && connection->pending > 0 &&
           connection->caller.trials == 0 && connection->listener == NULL && connection->coordinator == NULL &&
           (call->front->door.notices_wanted & WANTS_COMMANDS) == 0 && stretch_suits(call->spec) &&
           (connection->gathers || connection->deferred == 0) && connection->stretch < STRETCH_COMMANDS_MAX &&
           front_encoded_size(&call->words, 1) <= STRETCH_COMMAND_BYTES_MAX &&
           (stretch_scatters(connection) || node_knows_orderer(call->front->node, group));
}

enum front_outcome stretch_add(struct front_call *call)
{
    struct connection *connection = call->connection;
    struct buffer command = {.heap = call->front->heap};
    struct answer_promise promise;
    if (reserve_admit(connection, front_encoded_size(&call->words, 1), &promise) != RESERVE_GRANTED ||
        (call->front->options.memory_bytes_max != 0 && !growth_admit(call)))
        return front_stall(connection, STALL_BARRIER);
    enum slot_meaning meaning = call->spec->kind == COMMAND_READ ? MEANING_PLAIN : MEANING_WRITE;
    bool ok = front_encode_call(&command, call);
    uint32_t sequence = ok ? connection_slot_add(connection, SLOT_UPDATE, meaning, &ok) : 0;
    if (!ok) {
        buffer_free(&command);
        connection_break(connection);
        return FRONT_DONE;
    }
    struct slot *slot = connection_slot(connection, sequence);
    slot->bytes = command.data;
    slot->size = command.size;
    slot->deferred = true;
    reserve_promise(connection, slot, promise);
    connection->stretch = connection->gathers ? connection->stretch + 1 : 1;
    connection->gathers = connection->barrier = true;
    connection->deferred++;
    connection->caller.updates++;
    call->collected = true;
    return FRONT_DONE;
}

enum front_outcome stretch_join(struct front_call *call)
{
    uint32_t group;
    if (front_route(call->connection, call->spec, &call->words, &group) != NULL || !stretch_takes(call, group))
        return front_stall(call->connection, STALL_BARRIER);
    if (front_may_publish(call) && listen_order_holds(call->connection, false))
        return FRONT_STALL;
    return stretch_add(call);
}

static bool encode_as_exec(struct connection *connection, struct buffer *out)
{
    bool whole = command_begin(out, OP_EXEC, 0, 1 + connection->stretch) == 0 &&
                 command_argument(out, (struct span){0});
    for (uint32_t at = connection->head; whole && at != connection->tail; at++)
        whole = command_argument(
            out, span_of(connection_slot(connection, at)->bytes, connection_slot(connection, at)->size));
    if (whole)
        command_end(out, 0);
    return whole;
}

bool stretch_run(struct connection *connection)
{
    struct buffer exec = {.heap = connection->front->heap};
    connection->gathers = false;
    bool runs = !stretch_scatters(connection) && connection->stretch >= STRETCH_COMMANDS_MIN &&
                connection->stretch == connection->deferred &&
                connection->stretch == connection_unanswered(connection) && encode_as_exec(connection, &exec) &&
                tx_span(connection, connection->head, buffer_span(&exec)) == NULL;
    buffer_free(&exec);
    connection->pending += runs;
    if (!runs)
        connection->stretch = 0;
    return runs;
}

static bool may_have_taken_effect(const struct answer *answer)
{
    static const char word[] = "-INDETERMINATE";
    return answer->kind == ANSWER_INDETERMINATE ||
           (answer->bytes.size >= strlen(word) && memcmp(answer->bytes.data, word, strlen(word)) == 0);
}

void stretch_hear(struct connection *connection, const struct answer *answer)
{
    uint32_t first = connection->head, count = connection->stretch;
    bool committed = answer->kind == ANSWER_VALUE && answer->bytes.size > 0 && answer->bytes.data[0] == '*';
    struct span values = committed ? resp_elements(answer->bytes) : (struct span){0};
    struct answer own = *answer;
    connection->stretch = 0;
    if (!committed && !may_have_taken_effect(answer)) {
        defer_go_on(connection);
        return;
    }
    for (uint32_t at = first; at != first + count; at++) {
        struct slot *slot = connection_slot(connection, at);
        slot->deferred = false;
        slot->assured = true;
        connection->deferred--;
        connection->pending++;
        own.bytes = committed ? resp_next(&values) : answer->bytes;
        front_answer_for_node(connection->front, connection_cookie(connection, at), &own);
    }
}
