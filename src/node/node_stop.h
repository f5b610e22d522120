/* What a host asks of a node that is about to stop. */
#ifndef LOCKSTEP_NODE_NODE_STOP_H
#define LOCKSTEP_NODE_NODE_STOP_H

#include "node/node.h"

/* Is any request of this node unanswered, in a group that it hosts or in one that it asks at another node? */
bool node_awaits_answers(const struct node *node);

#endif
