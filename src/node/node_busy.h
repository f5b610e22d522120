/* A node that works for a long time without a turn's end, for hosts.
 *
 * One command can keep a node busy for seconds, because it copies a large value or visits millions of elements. Every
 * member has to do that work, so an election would only make it begin again. A host that can tell work from a hang says
 * so to the other nodes and to its own. The silence then counts for nothing in groups of Raft and Paxos. */
#ifndef LOCKSTEP_NODE_NODE_BUSY_H
#define LOCKSTEP_NODE_NODE_BUSY_H

#include "contract/header.h"
#include "node/node.h"

enum { NODE_BUSY = 64 }; /* a message of HEADER_NODE without a body; the lower numbers are for the parts */

/* Writes the message that says "this node is busy". It is always the same, and may be sent between any two messages to
 * a peer. It should be repeated four times in an election timeout. */
void node_busy_message(const struct node *node, uint8_t out[HEADER_SIZE]);

/* Before a turn: the node has read no messages since that time, because it was busy. */
void node_was_busy(struct node *node, int64_t since_ns);

/* It has ceased to lead a group, and knows no new leader. So it must not say that it is busy: the other members may
 * still take it for their leader, and would never elect another. */
bool node_awaits_successor(const struct node *node);

#endif
