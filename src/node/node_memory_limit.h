/* A memory limit that changes while the node runs. The host writes the new one, which is not 0, into
 * node_options.memory_bytes between two turns, and then calls both functions. */
#ifndef LOCKSTEP_NODE_NODE_MEMORY_LIMIT_H
#define LOCKSTEP_NODE_NODE_MEMORY_LIMIT_H

struct node;

/* The next turn tells each group this node's new share. If the data no longer fits, the node suspends members or stops,
 * as it would at a start with that limit. */
void node_follow_memory_limit(struct node *node);
/* Tells the peers again, since gateways fit their requests to the members' limits. */
void node_announce_memory_limit(struct node *node);

#endif
