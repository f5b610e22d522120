/* Pipelines over several shards.
 *
 * A pipeline takes effect in its order, so a command for another shard cannot be submitted before the earlier ones are
 * answered. Such a command and those behind it form a *stretch*: they wait in their slots as deferred requests do
 * (defer.c), and then run together in one transaction (batch.c). Each gets its own reply.
 *
 * A connection that has just had a stretch will probably have another. It begins that with the first command of its
 * pipeline, which saves the log write that this command would take alone.
 *
 * In cluster client mode a pipeline keeps its order only within a slot, and needs no stretches
 * (cluster/cluster_scatter.c). */
#include "base/panic.h"
#include "front/resp/core/front_rules.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/memory/front_growth.h"
#include "front/resp/shards/shards_rules.h"
#include "front/resp/tx/tx.h"
#include "node/node_shards.h"

enum { STRETCH_COMMAND_BYTES_MAX = 4096, STRETCH_COMMANDS_MAX = 1024, STRETCH_COMMANDS_MIN = 3 };
enum { LEADS = 4 }; /* so many stretches in a row may be begun in vain */

/* A stretch that waits for its batch takes more commands, unless one that the front has answered lies in between. */
static bool may_grow(const struct connection *connection)
{
    if (is_parked(connection, PARK_BATCH) && connection->stretch != connection_unanswered(connection))
        return false;
    return (connection->gathers || connection->deferred == 0) && connection->stretch < STRETCH_COMMANDS_MAX;
}

/* A transaction makes no notices for monitors and client-side caches. A shard without a leader would hold up the whole
 * transaction, and with it the commands that come before its own. */
bool stretch_takes(const struct front_call *call, uint32_t group)
{
    const struct connection *connection = call->connection;
    return front_is_divided(call->front) && !cluster_speaks_for_itself(connection) && connection->caller.trials == 0 &&
           connection->listener == NULL && connection->coordinator == NULL &&
           (call->front->door.notices_wanted & WANTS_COMMANDS) == 0 && stretch_suits(call->spec) &&
           may_grow(connection) && front_encoded_size(&call->words, 1) <= STRETCH_COMMAND_BYTES_MAX &&
           node_knows_orderer(call->front->node, group);
}

enum front_outcome stretch_add(struct front_call *call, uint32_t group)
{
    struct connection *connection = call->connection;
    struct buffer command = {.heap = call->front->heap};
    struct answer_promise promise;
    uint64_t size = front_encoded_size(&call->words, 1);
    if (reserve_admit(connection, size, &promise) != RESERVE_GRANTED)
        return front_stall(connection, &for_answers);
    if (call->front->options.memory_bytes_max != 0 && !growth_admit(call, group, size))
        return FRONT_STALL;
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
    if (!connection->gathers) {
        connection->stretch = 0;
        connection->stretch_group = group;
        if (connection->pending == 0)
            connection->caller.group = group;
        defer_go_on(connection);
    }
    if (group != connection->stretch_group)
        connection->stretch_group = GROUP_SEVERAL;
    connection->stretch++;
    connection->gathers = connection->barrier = true;
    connection_attend(connection, FRONT_PART_tx);
    connection->deferred++;
    connection->caller.updates++;
    call->collected = true;
    return FRONT_DONE;
}

enum front_outcome stretch_join(struct front_call *call)
{
    if (!stretch_takes(call, call->group))
        return front_stall(call->connection, &for_answers);
    if (front_may_publish(call) && listen_order_holds(call->connection, false))
        return FRONT_STALL;
    return stretch_add(call, call->group);
}

enum stretch_way stretch_run(struct connection *connection)
{
    invariant(connection->pending == 0, "a stretch runs when nothing of its connection is with the node");
    bool spans = connection->stretch_group == GROUP_SEVERAL;
    bool scatters = spans && front_rule_is_off(connection->front, SHARD_BATCH_UNORDERED);
    bool pays = spans && (scatters || connection->stretch >= STRETCH_COMMANDS_MIN);
    if (pays)
        connection->leads = LEADS;
    else if (connection->leads > 0)
        connection->leads--;
    if (pays && !scatters && connection->stretch == connection->deferred &&
        connection->stretch == connection_unanswered(connection)) {
        batch_await(connection);
        return STRETCH_BATCHED;
    }
    unpark(connection, PARK_BATCH);
    connection->gathers = false;
    connection->stretch = 0;
    return scatters ? STRETCH_SCATTERED : STRETCH_IN_TURN;
}
