/* Executing the updates of several groups in the order of their times. Private to node/.
 *
 * Groups hand memory to each other: one frees it, and only then is it granted to another. A node that has fallen behind
 * gets both parts of that history in one turn. If it executed group after group, or the groups at the same time, it
 * would hold data together that no other node ever has. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_MERGE_H
#define LOCKSTEP_NODE_KERNEL_NODE_MERGE_H

#include "node/kernel/node_internal.h"

/* Only a node with a limit on its memory orders its groups' updates like this. */
static inline bool node_merges(const struct node *node)
{
    return node->options->memory_bytes != 0;
}

/* These two are for at most NODE_AHEAD_MAX members whose effects are written, and not interpreted yet. */

/* Are their updates so far apart in time that much memory may have changed hands between them? */
bool members_catch_up(struct member *const *members, uint32_t count);
/* Ends their steps for these turn events. The effects of each keep their order. An observer sees one whole step after
 * the other, but before any effect is carried out. */
void members_end_merged(struct member *const *members, const struct event *events, uint32_t count);
/* member_interpret, for effects that the observer has seen already (node_effects.c). */
void member_interpret_unobserved(struct member *member);

#endif
