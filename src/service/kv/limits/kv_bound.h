/* Where the key-value service keeps the grants of memory and their bound (service/bound.h).
 *
 *     OP_GRANT   one argument: the fields of struct memory_grant, each a u64 */
#ifndef LOCKSTEP_SERVICE_KV_BOUND_H
#define LOCKSTEP_SERVICE_KV_BOUND_H

#include "contract/service.h"

struct kv;

/* service.grant */
bool kv_grant_propose(const struct memory_grant *grant, struct buffer *out);

/* Fills kv.memory from the state. */
void kv_bound_load(struct kv *kv);

/* The node whose share keeps the bound below `bytes`, although another has room for that. 0: there is none. */
uint32_t kv_bound_limiting_node(struct kv *kv, uint64_t bytes);

/* The maxmemory that the node has stated. A node that does not host a shard goes by that of a member, so it gets the
 * highest. 0: there is none. */
uint64_t kv_bound_maxmemory_of(struct kv *kv, uint32_t node);

/* May the bound still reach `bytes`? If so an update leaves a want; a read will come again as an update. */
bool kv_bound_may_grow(struct kv *kv, uint64_t bytes, bool read);

#endif
