/* What node_peer.c tells the interpreter of effects. Private to node/. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_PEER_H
#define LOCKSTEP_NODE_KERNEL_NODE_PEER_H

#include "node/kernel/node_internal.h"

/* True if none of those nodes has room for a message of that size now, so that it need not be laid out. It then counts
 * as dropped for each of them. */
bool node_drops_for_all(struct node *node, const uint32_t *to, uint32_t count, size_t size);

/* True while a message that leaves in fragments has not left completely for some node. */
bool node_sends_large(const struct node *node);

#endif
