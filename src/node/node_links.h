/* Connections on demand, for hosts.
 *
 * In a cluster with followers, a node keeps connections only to the nodes with which it shares a group. It dials any
 * other node when it has a message for it, and the two close the connection when neither has used it for a while. A
 * host closes a connection when node_peer_welcome() becomes false. In other clusters every peer is always wanted. */
#ifndef LOCKSTEP_NODE_NODE_LINKS_H
#define LOCKSTEP_NODE_NODE_LINKS_H

#include "node/node.h"

/* Does the node know of such a peer? */
bool node_has_peer(const struct node *node, uint32_t id);
/* Should there be a connection to that peer? */
bool node_peer_is_wanted(const struct node *node, uint32_t id);
/* Is it connected only while it is needed? */
bool node_peer_is_on_demand(const struct node *node, uint32_t id);
/* Does it count as connected only because it is believed to be running? That belief can be 12 seconds old. */
bool node_peer_is_dormant(const struct node *node, uint32_t id);
/* Rises whenever a peer without a connection has become wanted, or an idle connection is to be closed. */
uint64_t node_link_changes(const struct node *node);
/* Makes a connection to that peer if there is none, and keeps it for the next few seconds. */
void node_peer_need(struct node *node, uint32_t id);
/* The incarnation of that peer's latest start that this node knows of. Without a connection, others tell of it. */
uint64_t node_peer_latest_start(const struct node *node, uint32_t id);
/* The id of the next peer for which node_output may have bytes; 0: there is no more. `*place` begins at 0. */
uint32_t node_next_with_output(const struct node *node, uint32_t *place);

#endif
