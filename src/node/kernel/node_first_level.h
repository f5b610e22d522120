/* The level at which a member's empty state begins, and so at which its first commands are executed. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_FIRST_LEVEL_H
#define LOCKSTEP_NODE_KERNEL_NODE_FIRST_LEVEL_H

#include "node/kernel/node_internal.h"
#include "service/kv/shard/kv_shard_state.h"

/* That of the cluster's birth, except in a shard that was made for a transfer. */
static inline uint32_t member_first_level(const struct member *member)
{
    uint32_t level = member->node->identity.birth_level;
    return spec_begins_empty(member->spec) && level < LEVEL_SERVED_MIN ? LEVEL_SERVED_MIN : level;
}

#endif
