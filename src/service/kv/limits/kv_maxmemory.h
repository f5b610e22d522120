/* Writes that their node has admitted before it saw the group pass maxmemory. From LEVEL_MAXMEMORY on.
 *
 * A node looks at its maxmemory before a command is ordered. It cannot know what other nodes send at that moment, nor
 * how much a script will add. So each node also states its maxmemory in its grants. A write that comes from a node
 * which saw room, and finds the group well beyond that node's limit, is deferred. Its front then looks at the limit
 * again (front/resp/memory/front_memory.h). The group never refuses such a write, and does not defer it under TX_AWAIT,
 * so a grant that is out of date costs only a round. */
#ifndef LOCKSTEP_SERVICE_KV_MAXMEMORY_H
#define LOCKSTEP_SERVICE_KV_MAXMEMORY_H

#include "service/kv/call/kv_call.h"

bool kv_maxmemory_is_passed(const struct kv_call *call, const struct command *command);

/* Is a delivered command to be deferred? kv.bytes_max is the lowest limit of any member. */
static inline bool kv_maxmemory_defers(const struct kv_call *call, const struct command *command)
{
    return call->kv->bytes > call->kv->bytes_max && kv_maxmemory_is_passed(call, command);
}

#endif
