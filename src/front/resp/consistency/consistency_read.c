/* Whether a read is answered from this node's own copy (consistency.h). */
#include "front/resp/consistency/consistency.h"
#include "front/resp/consistency/consistency_state.h"
#include "front/resp/consistency/read_session.h"
#include "front/resp/listen/listen_split.h"
#include "node/node_shards.h"

static bool watches(const struct connection *connection)
{
    return connection->transaction != NULL && connection->transaction->watched.size > 0;
}

/* `index` gets that of the copy. */
static bool allows(struct connection *connection, uint32_t group, uint64_t *index)
{
    struct front *front = connection->front;
    if (watches(connection) || !node_copy_index(front->node, group, index))
        return false;
    if (connection->consistency == CONSISTENCY_EVENTUAL)
        return true;
    if (*index == NODE_INDEX_UNKNOWN)
        return false;
    return connection->consistency == CONSISTENCY_SESSION
               ? read_session_allows(connection, group, *index)
               : freshness_allows(front, group, *index, consistency_of(connection).bound_ms);
}

/* A read that is deferred, because a transaction has its key or another shard does, must wait at the group. So must
 * one that the copy does not know yet, because it is replaying an old log. */
static bool execute(struct connection *connection, uint32_t group, uint64_t index, struct span command,
                    struct buffer *reply)
{
    connection->front->listening.reader = connection;
    bool done = node_read_local(connection->front->node, group, command, reply);
    connection->front->listening.reader = NULL;
    if (!done || await_is_deferred(buffer_span(reply)) ||
        span_equal(buffer_span(reply), span_string("-" KV_ERROR_UNKNOWN "\r\n")))
        return false;
    if (read_session_tracks(connection, group))
        read_session_raise(connection, group, index);
    local_reads_of(connection->front)->answered++;
    return true;
}

bool consistency_read_here(struct connection *connection, uint32_t group, struct span command, struct buffer *reply)
{
    uint64_t index;
    return consistency_is_weak(connection) && allows(connection, group, &index) &&
           execute(connection, group, index, command, reply);
}

static bool answer_here(struct front_call *call, uint32_t group, uint64_t index)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    buffer_clear(&front->other);
    buffer_clear(&front->value);
    if (!front_encode_call(&front->other, call) ||
        !execute(connection, group, index, buffer_span(&front->other), &front->value))
        return false;
    call->reply_size = (uint32_t)front->value.size;
    connection_answer_new(connection, buffer_span(&front->value));
    if (connection->listener != NULL && (listen_commands_behind(front) > 0 || listen_heir_is_ahead(front, group)))
        listen_outdated(connection);
    return true;
}

/* Cluster clients expect to read at a replica what the master has just acknowledged. */
static bool is_about_to_change(const struct connection *connection, uint32_t group)
{
    return connection->readonly && cluster_speaks_for_itself(connection) &&
           node_expects_updates(connection->front->node, group);
}

bool consistency_takes_read(struct front_call *call, uint32_t group, enum front_outcome *outcome)
{
    struct connection *connection = call->connection;
    const struct caller *caller = &connection->caller;
    uint64_t index;
    bool touches = call->spec->op == OP_TOUCH && !connection->readonly;
    if (touches || caller->updates + caller->trials > 0 || is_about_to_change(connection, group) ||
        !allows(connection, group, &index))
        return false;
    /* It must not overtake earlier reads. If it followed them, a client that always has some under way would never
     * read here again. */
    *outcome = caller->reads > 0 ? front_stall(connection, &for_answers) : FRONT_DONE;
    return *outcome == FRONT_STALL || answer_here(call, group, index);
}
