/* What the listeners of a node have heard through remote members, for a front that hands them over to a new process. */
#ifndef LOCKSTEP_NODE_REMOTE_REMOTE_MARKS_H
#define LOCKSTEP_NODE_REMOTE_REMOTE_MARKS_H

#include "node/node.h"

/* Do the listeners hear that group through a remote member? Then this gives the index up to which they have. */
bool node_remote_mark(const struct node *node, uint32_t group, uint64_t *index);
/* Before the first turn: the listeners have heard the group up to that index, from the node's copy or from a remote
 * member, and go on behind it. If a group has both marks, that of the copy must come first. False: they will miss
 * something. If that shows only later, they are told so then. */
bool node_listen_again(struct node *node, uint32_t group, uint64_t index, bool was_remote);

#endif
