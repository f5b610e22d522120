/* What node_peer.c tells the interpreter of effects. Private to node/. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_PEER_H
#define LOCKSTEP_NODE_KERNEL_NODE_PEER_H

#include "node/kernel/node_internal.h"

/* True if none of those nodes has room for a message of that size now, so that it need not be laid out. It then counts
 * as dropped for each of them. */
bool node_drops_for_all(struct node *node, const uint32_t *to, uint32_t count, size_t size);

/* True if each of these nodes is down or has been silent for seconds. */
bool node_misses_all(const struct node *node, const uint32_t *to, uint32_t count);

/* True while a message that leaves in fragments has not left completely for some node. */
bool node_sends_large(const struct node *node);

/* Returns a large message with the type and the records of `send` that is still queued for that peer, or NULL. */
struct blob *member_queued_copy(const struct member *member, const struct peer *peer, const struct effect_send *send);

/* Called when the group has a new leader or term. Frees the member's large messages that have not left completely, and
 * the one that is arriving from `former_leader` (0: none). They belong to an earlier term, and a stalled peer would
 * keep them in memory beside the copies of the new term. */
void member_drop_outdated(struct member *member, uint32_t former_leader);

/* As node_send, but the message does not overtake a large one of its group and type. That is for entries, requests and
 * chunks: their receiver would see a gap and drop them, and they would be sent again only after a timeout. */
void node_send_in_order(struct node *node, struct member *member, uint32_t to, struct span message, struct blob *blob);

#endif
