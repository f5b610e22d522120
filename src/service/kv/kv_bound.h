/* The bound on the data of a group, which follows from the grants of its members' nodes (contract/memory.h).
 *
 *     OP_GRANT   one argument: the fields of struct memory_grant, each a u64
 *
 * The bound is the most that a quorum has granted, so a dead member does not keep it from growing. It is never more
 * than the smallest member could grant, so that member can always catch up. Where k members may lie, the k smallest
 * are passed over. Where none lies, a node that lowers its grant lowers those of all.
 *
 * A command that needs more leaves a *want* in the state and is deferred. Each node answers a want with a new grant.
 * Once a quorum has answered and the bound is still too low, such commands fail for a second, and then ask again. */
#ifndef LOCKSTEP_SERVICE_KV_BOUND_H
#define LOCKSTEP_SERVICE_KV_BOUND_H

#include "contract/service.h"

struct kv;

/* service.grant */
bool kv_grant_propose(const struct memory_grant *grant, struct buffer *out);

/* Fills kv.memory from the state. */
void kv_bound_load(struct kv *kv);

/* May the bound still reach `bytes`? If so an update leaves a want; a read will come again as an update. */
bool kv_bound_may_grow(struct kv *kv, uint64_t bytes, bool read);

#endif
