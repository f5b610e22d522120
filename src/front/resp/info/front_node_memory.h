/* MEMORY STATS, DOCTOR and PURGE for the whole node.
 *
 * They are commands of the group `default` while that has all keys. Once there are shards or groups with a prefix, the
 * front answers them from this node's copies, as it does INFO memory. */
#ifndef LOCKSTEP_FRONT_FRONT_NODE_MEMORY_H
#define LOCKSTEP_FRONT_FRONT_NODE_MEMORY_H

#include "front/resp/core/front_internal.h"

static inline bool front_op_reports_memory(uint16_t op)
{
    return op == OP_MEMORY_STATS || op == OP_MEMORY_DOCTOR;
}

/* Is it a command of the service that the front answers with one of the two functions below, also in a MULTI? */
static inline bool front_reports_node_memory(const struct front_call *call)
{
    return front_op_reports_memory(call->spec->op) && front_keys_are_spread(call->front);
}
front_plain front_memory_stats, front_memory_doctor;

/* Is it one of the three, and for the whole node? Outside a MULTI, front_node_memory executes it. */
static inline bool front_takes_node_memory(const struct front_call *call)
{
    return front_reports_node_memory(call) || (call->spec->op == OP_MEMORY_PURGE && front_keys_are_spread(call->front));
}
front_control front_node_memory;

#endif
