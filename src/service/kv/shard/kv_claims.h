/* The prefixes that other groups *claim* among a group's keys. The group refuses their keys as a shard refuses those of
 * other slots (kv_shard.h), so a node with an old directory reads and writes nothing in the wrong group.
 *
 * `default` and the shards find the claims in their directory (service/directory/kv_groups.h). A group with a prefix
 * has none. From LEVEL_ONE_KEYSPACE on it keeps the claims of younger groups in a row, since a node that knows this
 * group knows the older ones too. These commands change the row:
 *
 *   PREFIX_YIELD   u32 number of the claiming group, its prefix. It is refused if this group holds anything under that
 *                  prefix. A third argument says that the other group exists already, as it may in stored data. Such
 *                  keys are then hidden until that group is dropped
 *   PREFIX_REGAIN  u32 number: that group has been dropped, or will never exist (node/prefix/)
 *   PREFIX_CLOSE   this group gives up all its keys for ever, because it is about to be dropped */
#ifndef LOCKSTEP_SERVICE_KV_SHARD_KV_CLAIMS_H
#define LOCKSTEP_SERVICE_KV_SHARD_KV_CLAIMS_H

#include "service/kv/shard/kv_shard_state.h"

/* Fills kv.shard.others from the row or the directory. */
void kv_claims_load(struct kv *kv);
/* Does the key belong to a group with a prefix, as far as this group knows, and not to this one? */
bool kv_key_is_claimed(const struct kv *kv, struct span key);

/* Is it a group with a prefix that lacks the functions, scripts and settings of `default` so far (OP_INHERIT)? */
bool kv_awaits_inheritance(const struct kv *kv);
#define KV_ROW_INHERITED "inherited"

/* The number of the group whose claim has that rank in the row. False: there are not so many. */
bool kv_claim_at(const struct kv *kv, uint64_t rank, uint32_t *number);
/* The same for the claim to exactly that prefix, or 0. */
uint32_t kv_claim_to(const struct kv *kv, struct span prefix);
/* For the commands. The empty prefix closes the group. */
void kv_claim_enter(struct kv *kv, struct span prefix, uint32_t number, bool hides_keys);
void kv_claim_remove(struct kv *kv, uint32_t number);

#endif
