/* Back-pressure on writes while a checkpoint is behind the log (node_pressure.c). */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_PRESSURE_H
#define LOCKSTEP_NODE_KERNEL_NODE_PRESSURE_H

#include "node/kernel/node_state.h"

/* By how many bytes the log is meant to grow at most while the member writes a checkpoint; 0: it has no limit. */
uint64_t member_log_growth(const struct member *member);
/* By how many bytes the log is longer than the member's checkpoint allows at its present stage; 0 without one. */
uint64_t member_log_excess(const struct member *member);
/* Do the old versions for its checkpoint take more than so many eighths of the memory that they may take? */
bool member_versions_exceed(const struct member *member, uint64_t eighths);
/* Sets node.backlog: what waits for many groups' checkpoints, or for a split (node_backlog.c). */
void node_measure_backlog(struct node *node);
/* Sets node.log_excess_bytes, before the members of a turn are stepped. */
void node_measure_excess(struct node *node);

static inline uint64_t bytes_beyond(uint64_t bytes, uint64_t allowed)
{
    return bytes > allowed ? bytes - allowed : 0;
}

/* Is it a shard that is still being filled with the data of its ancestors? */
static inline bool member_has_ancestors_state(const struct member *member)
{
    return member->spec->is_shard && !member->role->holds_copy;
}

/* For event_stored.held_from. */
static inline uint64_t member_held_from(const struct member *member)
{
    const struct node *node = member->node;
    uint32_t group = member->spec->group;
    uint64_t excess = node->log_excess_bytes;
    if (excess > 0 && group_can(member->spec)->checkpoint_alone)
        excess = excess > node->log_proven_bytes ? excess - node->log_proven_bytes : 0;
    /* Only whole segments can be held. A new shard goes on copying, since the backlog may be waiting for just that. */
    uint64_t backlog = node->backlog.held_bytes;
    if (backlog > excess && backlog >= node->options->wal_segment_bytes && !member_has_ancestors_state(member))
        excess = backlog;
    if (excess == 0)
        return 0;
    uint64_t first = wal_first_position(node->wal, group), cut = wal_cut(node->wal, group, 0, excess);
    /* There is no cut if all records of the group are within the excess. */
    return cut == 0 && first < wal_next_position(node->wal, group) ? first : cut;
}

/* Under PBFT: must a client whose writes have reached this position of the log wait? */
static inline bool member_holds_client(const struct member *member, uint64_t position)
{
    return member->cutting.held_from != 0 && position >= member->cutting.held_from &&
           !group_can(member->spec)->checkpoint_alone;
}

#endif
