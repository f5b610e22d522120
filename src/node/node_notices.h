/* Where notices come from, for fronts (contract/notice.h). */
#ifndef LOCKSTEP_NODE_NODE_NOTICES_H
#define LOCKSTEP_NODE_NODE_NOTICES_H

#include "node/node.h"

/* While a door hears a message, or that slots were given or taken: the group that tells it. */
uint32_t node_noticing_group(const struct node *node);

#endif
