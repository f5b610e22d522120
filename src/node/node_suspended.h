/* A node that would otherwise run out of memory *suspends* members of groups other than `default`. It frees their
 * memory and keeps their checkpoints and their records in the log. To its group such a member has crashed, and it comes
 * back as a crashed one does, when the node starts again.
 *
 * memory/node_suspend.c chooses the members, and directory/node_groups.c suspends them. */
#ifndef LOCKSTEP_NODE_NODE_SUSPENDED_H
#define LOCKSTEP_NODE_NODE_SUSPENDED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct node;

struct node_suspended {
    uint32_t group;
    uint64_t bytes; /* of data that the member had */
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
