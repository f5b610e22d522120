/* What other parts use of identity/, which knows which cluster and which node this is. */
#ifndef LOCKSTEP_NODE_IDENTITY_IDENTITY_H
#define LOCKSTEP_NODE_IDENTITY_IDENTITY_H

#include "node/kernel/node_internal.h"

/* Replaces the identity; 0 when it is durable, else the old one still holds. */
int node_identity_write(struct node *node, const struct identity *identity);

#endif
