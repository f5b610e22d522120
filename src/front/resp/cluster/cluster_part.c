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

const struct front_part cluster_front_part = {
    .name = "cluster",
    .front_size = sizeof(struct cluster_front),
    .connection_size = sizeof(struct cluster_client),
    .turn[PHASE_LOOKS] = turn,
    .is_idle = is_idle,
    .on_connection[CONNECTION_ACCEPTED] = cluster_accept,
    .admit = admit,
    .route = route,
    .unknown = unknown,
};
