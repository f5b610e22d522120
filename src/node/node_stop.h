/* What a host asks of a node that is about to stop, or that has stood still. */
#ifndef LOCKSTEP_NODE_NODE_STOP_H
#define LOCKSTEP_NODE_NODE_STOP_H

#include "node/node.h"

/* Is any request of this node unanswered, in a group that it hosts or in one that it asks at another node? */
bool node_awaits_answers(const struct node *node);

/* Is a group that has only this member about to log a deadline, such as a key's, that had come by the monotone time
 * `since_ns`? Until then its reads do not know of it. The node must have had a turn since that time. */
bool node_owes_tick(const struct node *node, int64_t since_ns);

#endif
