/* GROUP.CREATE with a prefix in a sharded cluster. The steps are in service/directory/kv_groups.h. */
#ifndef LOCKSTEP_FRONT_SHARDS_SHARD_PREFIX_H
#define LOCKSTEP_FRONT_SHARDS_SHARD_PREFIX_H

#include "front/resp/core/front_internal.h"

/* Like front_group_update, where `encode` writes the GROUP.CREATE. */
enum front_outcome shard_prefix_create(struct front_call *call, struct span prefix,
                                       bool (*encode)(struct buffer *out, const void *context), const void *context);

#endif
