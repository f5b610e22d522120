/* LOCKSTEP RAISE, with which an operator ends an upgrade whose level is held back. */
#include "contract/level.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"

void front_lockstep_raise(struct front_call *call, struct buffer *reply)
{
    struct node_levels levels = node_levels(call->front->node);
    if (levels.agreed == 0) {
        (void)reply_error(reply, "ERR this is no member of the cluster, so it cannot raise the level: ask one");
    } else if (levels.agreed == LEVEL_NEWEST) {
        (void)reply_integer(reply, levels.agreed);
    } else if (levels.spoken <= levels.agreed) {
        front_print(reply, "-ERR the level stays %u: node %u %s first\r\n", levels.agreed, levels.last,
                    levels.spoken == 0 ? "is not connected; start it" : "speaks no newer one; upgrade it");
    } else {
        node_level_ask(call->front->node);
        (void)reply_integer(reply, levels.spoken);
    }
}
