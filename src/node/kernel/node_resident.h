/* What a member's data needs of the node's memory (contract/memory.h). That is all of it, unless it may be on disk. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_RESIDENT_H
#define LOCKSTEP_NODE_KERNEL_NODE_RESIDENT_H

#include "base/compare.h"
#include "node/capabilities.h"
#include "node/kernel/node_state.h"

static inline bool node_may_outgrow(const struct node *node)
{
    return node->options->cache.disk_bytes != 0 && node->options->cache.halt != nullptr &&
           node->options->memory_bytes != 0;
}

/* Members that must write equal checkpoints keep all in memory. */
static inline bool member_may_outgrow(const struct member *member)
{
    return node_may_outgrow(member->node) && member->memory != nullptr && group_can(member->spec)->checkpoint_alone;
}

static inline bool member_state_is_partial(const struct member *member)
{
    return !member->started || member->adopting.phase == ADOPT_LOAD;
}

/* A state tells of its grants only when it is whole. One that has lost its grant of disk keeps its cold values. */
static inline bool member_outgrows(const struct member *member)
{
    return member_may_outgrow(member) &&
           (member->memory->disk != 0 || member->memory->cache.places > 0 || member_state_is_partial(member));
}

static inline uint64_t member_resident_bytes(const struct member *member)
{
    uint64_t bytes = member->service->bytes_used(member->service_self);
    return member_outgrows(member) ? beyond(bytes, member->memory->coolable_bytes) : bytes;
}

/* The same for a member that is being restored. A large value counts as data only when all of it has been loaded. */
static inline uint64_t member_loaded_bytes(const struct member *member)
{
    uint64_t bytes = heap_used(member->service_heap);
    return member_outgrows(member)
               ? larger(beyond(bytes, member->memory->coolable_bytes), member_resident_bytes(member))
               : bytes;
}

/* What its heap is meant to hold, without old versions and garbage. */
static inline uint64_t member_kept_bytes(const struct member *member)
{
    uint64_t bytes = member->service->bytes_used(member->service_self);
    return member->memory != nullptr && member->memory->cache_max != 0 ? smaller(bytes, member->memory->cache_max)
                                                                       : bytes;
}

/* Of all members. */
static inline uint64_t node_resident_bytes(const struct node *node)
{
    uint64_t bytes = node->resting_resident_bytes;
    for (const struct member *member = node->awake; member != nullptr; member = member->rest.next)
        bytes += member->rest.state == REST_RESTS ? 0 : member_resident_bytes(member);
    return bytes;
}

#endif
