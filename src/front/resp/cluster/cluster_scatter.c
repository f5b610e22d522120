/* A cluster client's pipeline, at several shards at once.
 *
 * In cluster mode a pipeline keeps its order only within a slot, so a command need not wait for the answers of other
 * shards. The connection then *scatters*: each command goes straight to its shard. Those of one slot reach one shard in
 * their order, because all that are unanswered were routed by the same table of slots. When that table changes, or a
 * shard defers one of them (tx/defer.c), the next command waits for all answers, as does any command of another kind.
 */
#include "front/resp/cluster/cluster.h"
#include "front/resp/core/front_trial.h"
#include "node/shard/shard_leaders.h"

/* The keys of a group or a shard with a prefix share their slots with those of the other shards. */
static bool is_shard(const struct directory *directory, uint32_t number)
{
    if (number == 0 || directory->prefix_count + directory->claims.count == 0)
        return number != 0;
    const struct directory_group *group = directory_find_number(directory, number);
    return group != NULL && directory_is_shard(group) && group->shard.prefix.size == 0;
}

/* Notices for monitors and client-side caches rely on answers that come in the order of the requests. */
static bool may_begin(const struct front_call *call, const struct directory *directory)
{
    struct connection *connection = call->connection;
    if (!cluster_speaks_for_itself(connection) || !stretch_suits(call->spec) || connection->barrier ||
        connection->listener != NULL || connection->coordinator != NULL ||
        (call->front->door.notices_wanted & WANTS_COMMANDS) != 0)
        return false;
    if (connection->caller.trials > 0) {
        connection->trial_rest = TRIAL_REST; /* trials go to one shard at a time */
        return false;
    }
    for (uint32_t at = connection->head; at != connection->tail; at++)
        if (!connection_slot(connection, at)->answered && !is_shard(directory, connection_slot(connection, at)->group))
            return false;
    return true;
}

bool cluster_scatter(const struct front_call *call, uint32_t group, bool read)
{
    struct connection *connection = call->connection;
    const struct directory *directory = node_directory(call->front->node);
    struct caller beside = connection->caller;
    beside.group = group;
    if (connection->slot_changes != node_slot_changes(call->front->node) || !is_shard(directory, group) ||
        caller_must_wait(&call->front->access, &beside, group, read) != CALLER_GOES ||
        (!connection->scatters && !may_begin(call, directory)))
        return false;
    connection->scatters = connection->barrier = true;
    return true;
}
