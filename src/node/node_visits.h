/* Visits: without shards a node serves its clients only from its own replicas, but it may have a question of its own
 * for another group. It asks that through a remote member (remote/remote_internal.h), which hears no notices and which
 * node_reach_group does not admit to. */
#ifndef LOCKSTEP_NODE_NODE_VISITS_H
#define LOCKSTEP_NODE_NODE_VISITS_H

#include "node/node_shards.h"

/* Like node_reach_group, but it makes a remote member without shards too. */
bool node_visit_group(struct node *node, uint32_t group);

#endif
