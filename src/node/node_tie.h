/* For a tied request (node_request_tied) that its service holds only for a bounded time. */
#ifndef LOCKSTEP_NODE_NODE_TIE_H
#define LOCKSTEP_NODE_NODE_TIE_H

#include "node/node.h"

/* The refusal of any tied request whose connection ends before its service answers. */
#define NODE_TIE_ENDED "ERR the connection ended while the command waited; it has had no effect"

/* Of one that was just handed in: if it is still held after so long, it is answered as indeterminate. */
void node_tie_limit(struct node *node, uint32_t group, uint64_t connection, int64_t patience_ns);

#endif
