/* Shards in the directory of groups: which group owns a slot, and the two changes that a split makes.
 *
 * A shard is a group that owns one range of Redis Cluster's slots. From LEVEL_TRANSFERS on, the ranges change by
 * transfers (directory_transfers.h). Below it, the first split gives all slots of `default` to one shard, and each
 * later one gives the upper part of a shard's range to a new shard, its *heir*.
 *
 * The table is only a hint. Each shard has its range in its own state, and refuses other keys (service/kv/shard/). */
#ifndef LOCKSTEP_SERVICE_DIRECTORY_DIRECTORY_SHARDS_H
#define LOCKSTEP_SERVICE_DIRECTORY_DIRECTORY_SHARDS_H

#include "base/key_slot.h"
#include "service/directory/directory.h"

/* Have the slots begun to leave `default`? */
static inline bool directory_is_sharded(const struct directory *directory)
{
    return directory->sharded;
}

/* Does any group but `default` own keys? */
static inline bool directory_is_divided(const struct directory *directory)
{
    return directory->sharded || directory->prefix_count > 0;
}

/* Then a node does not write its file of groups for each change of a shard that it does not host. */
static inline bool directory_has_many_shards(const struct directory *directory)
{
    return directory->shard_count > DIRECTORY_GROUPS_FEW;
}

/* The map of slots is a list of ranges, each with the number of the group that owns it. Without shards it has a single
 * range, which `default` (0) owns. */
static inline uint32_t directory_slot_owner(const struct directory *directory, uint32_t slot)
{
    return directory->sharded ? directory->slot_owners[slot] : 0;
}

/* The shard that has the key, unless a group with a prefix has it. With a single range the slot need not be computed.
 */
static inline uint32_t directory_range_owner(const struct directory *directory, struct span key)
{
    if (!directory->sharded)
        return 0;
    uint32_t slot = slot_of_key(key);
    const struct prefix_claim *claim = prefix_claims_find(&directory->claims, key, slot);
    return claim != NULL ? directory->claim_owners[claim - directory->claims.claims] : directory->slot_owners[slot];
}

/* The end of the slots that the directory gives to a group; SLOT_COUNT if its keys do not go by slots. A split lowers
 * that end in the parent's state first, and later in the directory. A shard's first slot never changes. So states cover
 * each slot once if all of them have the end that the directory says. */
uint32_t directory_slots_end(const struct directory *directory, uint32_t number);

static inline bool directory_is_shard(const struct directory_group *group)
{
    return group->shard.standing != SHARD_NONE;
}

/* Does the group own keys, by a prefix or by slots? A reserved shard owns none yet. */
static inline bool directory_group_has_keys(const struct directory_group *group)
{
    return group->prefix_size > 0 || group->shard.standing == SHARD_LISTED;
}

/* The reserved heir of a shard, or of `default` (0). NULL: it is not being split. */
const struct directory_group *directory_reserved_heir(const struct directory *directory, uint32_t parent);

/* Fills in the name and the range of a new heir, of which `heir` has the parent and the first slot. Returns 0 if it may
 * be reserved with directory_add, or ERROR_INVALID with an error's text in `why`. */
int directory_prepare_heir(const struct directory *directory, struct directory_group *heir, char *why, size_t why_size);

/* Ends the split for which that shard was reserved: it takes its slots from its parent, or is removed if it was not
 * `born`. Nothing happens if it is not reserved. */
void directory_end_split(struct directory *directory, uint32_t heir, bool born);

/* Routes the slots of a reserved shard to it, because its parent has said that they have moved. This is for a node's
 * own copy: it changes neither the version nor the bytes, and the next directory_copy undoes it. */
void directory_follow_heir(struct directory *directory, uint32_t heir);

/* Removes all groups but those with a prefix, and all clients. That is what a shard keeps of the directory. */
void directory_keep_prefixes(struct directory *directory);

#endif
