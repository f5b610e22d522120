/* A cluster is founded once (identity/node_founding.c).
 *
 * Nodes with empty directories cannot know that a cluster had their addresses before. Its other nodes know, and keep
 * dialling them. So a node that one of those has greeted founds no cluster, and a node whose cluster was founded empty
 * stops when a member of an older cluster with the same name greets it. Only the node that was dialled does so: a wrong
 * address in a node's own options stops nobody, unless the node at that address has the number that is looked for.
 *
 * From LEVEL_FOUNDING on, the number of a cluster says when it was founded, by its founder's clock, and whether it
 * began empty. A cluster that began at a lower level counts as older than all of those. One that began with data, as
 * after a restore, never gives way. Neither does one that masks lies, because a greeting proves nothing there. */
#ifndef LOCKSTEP_NODE_NODE_FOUNDING_H
#define LOCKSTEP_NODE_NODE_FOUNDING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

struct node;

/* The number of a cluster that is founded at that time. It is never 0. */
uint64_t founding_number(int64_t wall_ns, uint64_t random, bool is_empty);

/* The wall time at which a cluster was founded, if it began at LEVEL_FOUNDING or later. */
int64_t founding_time_ns(uint64_t number);

/* True if the node's cluster would give way to an older one. */
bool node_may_give_way(const struct node *node);

/* Takes the bytes with which another process has dialled this node, after node_greeting_read has refused them. Returns
 * true if the node gives way. It has failed then, and the host must keep it from starting again. */
bool node_meet_stranger(struct node *node, struct span bytes);

#endif
