/* A node that would otherwise run out of memory *suspends* members of groups other than `default`. It frees their
 * memory and keeps their checkpoints and their records in the log. To its group such a member has crashed. When the
 * node has room again it *resumes* the member, which restores it from the disk as a start would.
 *
 * memory/node_suspend.c chooses the members, and directory/groups_suspend.c suspends and resumes them. */
#ifndef LOCKSTEP_NODE_NODE_SUSPENDED_H
#define LOCKSTEP_NODE_NODE_SUSPENDED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct node;

struct node_suspended {
    uint32_t group;
    uint64_t bytes;       /* of data that the member had, or had loaded */
    uint64_t executed;    /* its last index; the node's clients have heard the notices up to there */
    uint64_t next_number; /* of the node's updates in that group */
    /* What the node's start has found missing: records before this position, unless it is 0; and a checkpoint. */
    uint64_t mended_from;
    bool awaits_checkpoint;
};

/* NULL behind the last. */
const struct node_suspended *node_suspended_at(const struct node *node, uint32_t place);

static inline bool node_has_suspended(const struct node *node, uint32_t group)
{
    const struct node_suspended *at;
    for (uint32_t place = 0; (at = node_suspended_at(node, place)) != NULL; place++)
        if (at->group == group)
            return true;
    return false;
}

#endif
