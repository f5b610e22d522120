/* The shards in LOCKSTEP STATUS, from which `status`, `top`, the metrics and the dashboard show them. */
#ifndef LOCKSTEP_FRONT_SHARDS_SHARD_STATUS_H
#define LOCKSTEP_FRONT_SHARDS_SHARD_STATUS_H

#include "front/resp/core/front_internal.h"

/* At a node of a sharded cluster, appends the field "shards" with all shards in the order of their slots, and
 * "balancer" with what the balancer knows of each node. */
void shard_print_status(const struct front *front, struct buffer *out);
/* Is that group a shard which is still being split off? Its twins neither vote nor serve, so nobody examines them. */
bool shard_is_reserved(const struct front *front, uint32_t group);

#endif
