/* Routes go on moving messages while the data is somewhat over maxmemory, since that makes room (routes.h). */
#include "front/resp/routes/route_runner.h"
#include "front/resp/routes/routes_state.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"
#include "node/node_shards.h"

static bool keys_are_far_over(const struct node *node)
{
    const struct node_maxmemory limit = node_maxmemory(node);
    return limit.held != 0 && node_data_bytes(node) > limit.uncounted + limit.held + limit.held / 8;
}

/* A move that adds no more than it removes is always allowed. One whose function has made more of the messages is
 * allowed until the keys are an eighth over the limit, and then waits for the readers of its target. The feeder only
 * adds, so it waits like any producer, and the broker keeps its messages meanwhile. */
bool routes_drain(const struct connection *connection)
{
    const struct front *front = connection->front;
    for (const struct route_runner *runner = routes_of(front)->runners; connection->of_route && runner != NULL;
         runner = runner->next) {
        if (connection == runner->pump.connection)
            return !runner->grows || !keys_are_far_over(front->node);
        if (connection == runner->publisher.line.connection)
            return true;
    }
    return false;
}

/* Producers may fill the source again, and many targets may each pass their bound. So that is allowed only while the
 * node that has the target is not overfull. */
uint16_t routes_flags(const struct front_call *call)
{
    const struct node *node = call->front->node;
    bool moves = (call->spec->op == OP_QUEUE_PUT || call->spec->op == OP_ROUTE_APPEND) &&
                 routes_drain(call->connection) &&
                 !node_group_is_overfull(node, front_group_of_key(call->front, call_argument(call, 1)));
    return moves ? KV_FLAG_MOVES : 0;
}
