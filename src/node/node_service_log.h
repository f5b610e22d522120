/* For a front that runs a script itself: where the node's services write their lines. */
#ifndef LOCKSTEP_NODE_NODE_SERVICE_LOG_H
#define LOCKSTEP_NODE_NODE_SERVICE_LOG_H

#include "node/node.h"

const struct service_log *node_service_log(const struct node *node);

#endif
