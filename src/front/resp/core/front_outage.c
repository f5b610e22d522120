/* Which commands wait through an outage, instead of failing at the request timeout.
 *
 * A client that blocks or subscribes has asked to wait, and most such clients treat any error as fatal. So those
 * commands always wait. With `outage wait` all commands do, as they would at a Redis that is paused. A command waits
 * only as long as its client is there. */
#include "front/resp/core/front_internal.h"

static bool may_wait(const struct connection *connection)
{
    return !connection->gone && !connection->broken && !connection->over && !connection->front->handover.leaves;
}

bool outage_call_waits(const struct front_call *call)
{
    bool blocks = (call->spec->flags & CMD_BLOCKING) != 0 && front_may_block(call, 0);
    return may_wait(call->connection) &&
           (call->front->options.outage_waits || blocks || front_op_subscribes(call->spec->op));
}

bool outage_request_waits(void *context, uint64_t cookie)
{
    struct front *front = context;
    uint32_t sequence;
    if (ask_has_cookie(cookie))
        cookie = ask_waiter_cookie(&front->access, cookie);
    struct connection *connection = cookie != 0 ? connection_of_cookie(front, cookie) : NULL;
    if (connection == NULL || !may_wait(connection) || !connection_find_slot(connection, cookie, &sequence))
        return false;
    const struct slot *slot = connection_slot(connection, sequence);
    return front->options.outage_waits || (connection->blocks && sequence == connection->tail - 1) || slot->hurried ||
           front_op_subscribes(slot->op);
}
