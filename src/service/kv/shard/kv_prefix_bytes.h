/* How much of a shard's data has a prefix. It is an estimate for the balancer, and no part of the replicated state. */
#ifndef LOCKSTEP_SERVICE_KV_SHARD_KV_PREFIX_BYTES_H
#define LOCKSTEP_SERVICE_KV_SHARD_KV_PREFIX_BYTES_H

#include "service/kv/shard/key_prefix.h"

struct kv;

/* Between deliveries. It looks at up to `keys` keys of each database, in the order of their hashes from `hash` on. So
 * it is exact for a small shard, and may miss a few large values of a large one. It needs no disk. */
uint64_t kv_prefix_bytes(const struct kv *kv, const struct key_prefix *prefix, uint64_t hash, uint64_t keys);

#endif
