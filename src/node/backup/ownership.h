/* Who owns which keys, when the states of the shards are not those of one instant. It is a pure function.
 *
 * The directory lags behind a transfer, and its copy may be older or newer than those of the shards. So each state
 * *claims* the keys that it says it owns, and each slot goes to the claim with the highest generation
 * (service/kv/transfer/transfer.h). A slice that a receiver has sealed counts as its own if the giver has decided so,
 * or if nobody else claims it. The directory only helps to choose the groups' names, and to keep their ranges as they
 * were.
 *
 * A shard owns one range. So a state that wins several ranges, or the slots of a shard that is lost, becomes the state
 * of several shards. The slots that nobody claims are *gaps*. They are listed, and go to a shard without any keys.
 *
 * The shard of a prefix has its keys from slot 0 up to some edge. That edge is put where an ordinary shard first has
 * the better claim. Only one prefix can be partly gathered, and none may begin with another, as in the directory. The
 * keys of a prefix that breaks those rules count as gaps. */
#ifndef LOCKSTEP_NODE_BACKUP_OWNERSHIP_H
#define LOCKSTEP_NODE_BACKUP_OWNERSHIP_H

#include "service/directory/directory.h"
#include "service/kv/shard/kv_shard_state.h"

/* Of a shard, or of `default`. */
struct shard_claim {
    uint32_t group;
    struct kv_shard state;
    bool is_spare; /* the group has a later state among the claims, or has been dropped */
    bool is_fixed; /* the group is running: it keeps what it has, and gets nothing */
};

#define OWNERSHIP_NONE UINT32_MAX

/* One shard afterwards. It is `default` only if that is fixed, or keeps all keys. */
struct ownership_share {
    uint32_t group; /* OWNERSHIP_NONE: it needs a new shard */
    uint32_t claim; /* the place of the claim whose state it gets; OWNERSHIP_NONE: it begins without keys */
    struct key_prefix prefix;
    uint32_t first_slot, end_slot;
};

struct ownership_gap {
    struct key_prefix prefix;
    uint32_t first_slot, end_slot;
    uint32_t share; /* the place of the one that gets the first of these slots */
};

/* A listed shard that has no share is not needed any more. */
struct ownership {
    struct ownership_share *shares; /* those of the ordinary keys in the order of their slots, then those of prefixes */
    uint32_t share_count, share_capacity;
    struct ownership_gap *gaps;
    uint32_t gap_count, gap_capacity;
    uint64_t generation; /* higher than that of any claim */
};

/* False: `heap` is full. Call ownership_free in any case. */
bool ownership_settle(const struct directory *directory, const struct shard_claim *claims, uint32_t count,
                      struct heap *heap, struct ownership *out);
void ownership_free(struct ownership *ownership, struct heap *heap);

/* For a new cluster: makes the directory list exactly these shares, and no transfer. New shards are like `model`, and
 * their shares get their numbers. False: the directory or its heap is full. */
bool ownership_enter(struct ownership *ownership, const struct directory_group *model, struct directory *directory);

#endif
