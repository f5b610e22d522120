/* When the leaders or the slots of shards have changed, for a front that tells its clients where they are. */
#ifndef LOCKSTEP_NODE_SHARD_SHARD_LEADERS_H
#define LOCKSTEP_NODE_SHARD_SHARD_LEADERS_H

#include "node/node.h"

struct kv_shard;

/* The last time that another node became the leader of a shard which this node hosts; 0: never. */
int64_t node_shard_leader_changed_ns(const struct node *node);
/* Changes whenever the node begins to route a slot to a later shard. */
uint32_t node_slot_changes(const struct node *node);
/* The same as node_shard if the fronts have heard that group's notices no further than this copy has come, or NULL. */
const struct kv_shard *node_shard_as_told(const struct node *node, uint32_t group);

#endif
