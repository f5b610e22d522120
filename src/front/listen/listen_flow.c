/* A shard that this node does not host sends its notices only while the node has listeners. So the first subscription
 * or CLIENT TRACKING waits until all such shards do, and its client misses nothing after the confirmation.
 *
 * A shard that is down must not keep everybody from listening, so the wait ends after the request timeout. */
#include "front/front_internal.h"
#include "front/shards/sharded.h"
#include "node/node_shards.h"

bool listen_flow_holds(struct connection *connection, enum audience_kind kind)
{
    struct front *front = connection->front;
    int64_t *until_ns = &front->listening.flow_until_ns;
    if (!shards_move_keys(node_directory(front->node)) || listen_refusal(connection) != NULL ||
        !listener_join(connection, kind, span_string("")) || node_notices_flow(front->node))
        return false;
    if (*until_ns == 0)
        *until_ns = front->now_ns + node_request_timeout_ns(front->node);
    if (*until_ns <= front->now_ns)
        return false;
    front->access.handed_in = true; /* the node has to tell the shards */
    front_stall(connection, STALL_BARRIER);
    return true;
}

static void wake(struct front *front, enum audience_kind kind)
{
    struct audience_walk walk = audience_from(&front->listening.audiences[kind], 0);
    for (struct audience_entry entry; audience_next(&walk, &entry);)
        if (front->places[entry.place].connection->stall == STALL_BARRIER)
            front_unstall(front->places[entry.place].connection);
}

void listen_flow_turn(struct front *front)
{
    enum { OVER = -1 };
    int64_t *until_ns = &front->listening.flow_until_ns;
    bool flows = node_notices_flow(front->node);
    if (!flows && (*until_ns == OVER || *until_ns > front->now_ns))
        return;
    *until_ns = flows ? 0 : OVER;
    wake(front, AUDIENCE_SUBSCRIBERS);
    wake(front, AUDIENCE_TRACKERS);
}
