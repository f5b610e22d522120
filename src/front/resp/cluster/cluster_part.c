/* Where the front calls the part `cluster` (core/part.h). */
#include "front/resp/cluster/cluster.h"
#include "front/resp/cluster/cluster_state.h"
#include "node/shard/shard_leaders.h"

static void turn(struct front *front)
{
    cluster_follow_leaders(front, front->last_turn_ns);
}

static enum front_outcome admit(struct front_call *call)
{
    const char *hint = (call->connection->lacks & LACKS_HINT) != 0 ? cluster_hint(call) : NULL;
    return hint != NULL ? front_refuse(call, hint) : FRONT_PASSED;
}

static enum front_outcome route(struct front_call *call)
{
    if (front_multi_collects(call))
        return FRONT_PASSED;
    if (cluster_hides_keys(call))
        return front_execute_plain(call, cluster_reply_no_keys);
    return cluster_counts_own_channels(call) ? cluster_own_channels(call) : FRONT_PASSED;
}

static enum front_outcome unknown(struct front_call *call)
{
    cluster_explain_unknown(call, &call->front->value);
    return FRONT_PASSED;
}

static bool is_idle(const struct front *front)
{
    return node_shard_leader_changed_ns(front->node) < front->now_ns;
}

static bool attends_connection(const struct connection *connection)
{
    return (connection->lacks & LACKS_HINT) != 0;
}

static enum front_outcome behind(struct front_call *call)
{
    if (cluster_scatter(call, call->group, front_goes_as_read(call->spec)))
        return FRONT_BESIDE;
    return call->connection->scatters ? front_stall(call->connection, &for_answers) : FRONT_PASSED;
}

static bool lifts_barrier(struct connection *connection, const struct command_spec *spec)
{
    return connection->scatters && stretch_suits(spec);
}

static bool note_failure(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    if (answer->kind != ANSWER_VALUE && connection_slot(connection, sequence)->kind != SLOT_WAIT)
        cluster_note_failure(connection);
    return false;
}

const struct front_part cluster_front_part = {
    .name = "cluster",
    .connection_size = sizeof(struct cluster_client),
    .turn[PHASE_LOOKS] = turn,
    .is_idle = is_idle,
    .on_connection[CONNECTION_ACCEPTED] = cluster_accept,
    .gate[GATE_ADMIT] = admit,
    .gate[GATE_ROUTE] = route,
    .gate[GATE_UNKNOWN] = unknown,
    .attends_connection = attends_connection,
    .gate[GATE_BEHIND] = behind,
    .lifts_barrier = lifts_barrier,
    .hear[ANSWER_LEAVES] = note_failure,
};
