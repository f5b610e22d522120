/* Which slots a group owns, and how far its latest split or transfer has come. This is replicated state of the
 * key-value service, which the node reads in order to drive a split (node/shard/). The commands that change it are in
 * kv_shard.h. */
#ifndef LOCKSTEP_SERVICE_KV_SHARD_KV_SHARD_STATE_H
#define LOCKSTEP_SERVICE_KV_SHARD_KV_SHARD_STATE_H

#include "base/key_slot.h"
#include "contract/command.h"
#include "contract/spec.h"
#include "service/kv/transfer/transfer_state.h"

enum { SPLIT_MEMBERS_MAX = 16 };

enum split_phase {
    SPLIT_NONE,
    SPLIT_FILLING,   /* the twins are catching up */
    SPLIT_DIVIDED,   /* the heir has its slots, but may not have a quorum with its state yet */
    SPLIT_CONFIRMED, /* the heir has committed an entry, and needs its parent no more */
    SPLIT_CANCELLED,
};

/* A set of nodes, in the order in which they were added. */
struct split_nodes {
    uint32_t count, nodes[SPLIT_MEMBERS_MAX];
};

struct kv_split {
    enum split_phase phase;
    uint32_t heir;                 /* its group's number; each later heir has a higher one */
    uint32_t first_slot, end_slot; /* that the heir takes */
    uint64_t index;                /* of the state that was divided */
    int64_t closed_until_ms;       /* until then no new part of a transaction may begin */
    struct split_nodes ready;      /* whose twins have caught up */
};

/* What is at hand of the claims of groups with a prefix (kv_claims.h). */
struct kv_claims {
    bool exist;
    bool take_all;      /* this group is closed */
    uint32_t newest;    /* the highest number of such a group */
    uint32_t hidden_by; /* one of them whose prefix covers keys that are still stored here, or 0 */
    uint64_t digest;    /* of the numbers in the row */
};

struct kv_shard {
    uint32_t group;                /* whose state this is; in a twin that is not the twin's own group */
    bool has_range;                /* false: it owns all slots, as every group of a cluster without shards does */
    uint32_t first_slot, end_slot; /* that it owns; both are 0 if it has none */
    struct key_prefix prefix;      /* it owns only the keys that this claims; empty: the ordinary ones */
    struct prefix_claims claims;   /* of other shards, to ordinary keys in its slots */
    struct kv_claims others;
    uint64_t generation; /* see kv_shard_generation */
    uint64_t epoch;      /* the number of splits in its history, those of its ancestors included */
    uint64_t born;       /* the index at which it was divided from its parent; 0 in `default` */
    /* Keys of other slots are still stored, and hidden. They are dropped from this database and hash on. */
    bool sheds;
    uint32_t shed_db;
    uint64_t shed_position;
    struct kv_split split;
    struct kv_transfer transfer;
    bool serves_read; /* the present delivery is one; this is no part of the state */

    /* Only between SPLIT_NOW and the end of its batch: the heir's members. The count is 0 otherwise. */
    struct split_nodes due;
    uint32_t due_from; /* the node that said it, which is to lead the heir first */
};

/* Is it a shard that was made for a transfer, and not as a copy of its parent? */
static inline bool spec_begins_empty(const struct group_spec *spec)
{
    return spec->is_shard && spec->first_slot == SLOT_COUNT;
}

struct kv;
/* It stays at this address for as long as the service lives. */
const struct kv_shard *kv_shard_of(const struct kv *kv);

/* That the hidden keys take. Until the index by slot is complete, all keys are taken for hidden. */
uint64_t kv_shard_hidden_bytes(const struct kv *kv);
/* That the keys take which it has adopted from `giver`, a state that is behind and still owns them. */
uint64_t kv_shard_adopted_early_bytes(const struct kv *kv, const struct kv *giver);

static inline bool kv_shard_owns_slot(const struct kv_shard *shard, uint32_t slot)
{
    return !shard->has_range || (slot >= shard->first_slot && slot < shard->end_slot);
}

/* Is that key of that slot the shard's? */
static inline bool kv_shard_has(const struct kv_shard *shard, struct span key, uint32_t slot)
{
    if (!kv_shard_owns_slot(shard, slot))
        return false;
    return shard->prefix.size > 0 ? key_prefix_claims(&shard->prefix, key)
                                  : prefix_claims_find(&shard->claims, key, slot) == NULL;
}

/* May the present delivery use that key? While a transfer has closed its slice, only reads may. */
static inline bool kv_shard_owns(const struct kv_shard *shard, struct span key)
{
    if (!shard->has_range)
        return true;
    uint32_t slot = slot_of_key(key);
    return kv_shard_has(shard, key, slot) && (shard->transfer.phase != SLICE_CLOSED || shard->serves_read ||
                                              !transfer_slice_has(&shard->transfer, key, slot));
}

/* Of two states that claim a slot, the one with the higher generation got it later. */
static inline uint64_t kv_shard_generation(const struct kv_shard *shard)
{
    return shard->generation > shard->epoch ? shard->generation : shard->epoch;
}

static inline bool kv_shard_has_hidden_keys(const struct kv_shard *shard)
{
    return shard->sheds || transfer_hides_keys(&shard->transfer);
}

/* For a key that is stored: is it another shard's, and waits to be dropped or adopted? No client may hear of it. */
static inline bool kv_shard_hides(const struct kv_shard *shard, struct span key)
{
    return kv_shard_has_hidden_keys(shard) && !kv_shard_has(shard, key, slot_of_key(key));
}

/* 0 if the latest split has not divided the shard. The directory lists all earlier heirs. */
static inline uint32_t kv_shard_latest_heir(const struct kv_shard *shard)
{
    return shard->split.phase == SPLIT_DIVIDED || shard->split.phase == SPLIT_CONFIRMED ? shard->split.heir : 0;
}

static inline bool split_nodes_have(const struct split_nodes *set, uint32_t node)
{
    for (uint32_t i = 0; i < set->count; i++)
        if (set->nodes[i] == node)
            return true;
    return false;
}

/* The end of the slots of which it still has all keys. Until its heir is confirmed, those include the heir's. */
static inline uint32_t kv_shard_kept_end(const struct kv_shard *shard)
{
    return !shard->has_range                     ? SLOT_COUNT
           : shard->split.phase == SPLIT_DIVIDED ? shard->split.end_slot
                                                 : shard->end_slot;
}

/* For a new cluster: makes this the state of that group, with those slots and no split under way. The keys of other
 * slots are hidden and not dropped, so one state can be given to several shards in turn. */
void kv_shard_assign(struct kv *kv, uint32_t group, uint32_t first_slot, uint32_t end_slot);
/* For a shard of a new cluster that begins empty. False when the heap is full. */
bool kv_shard_drop_keys(struct kv *kv);

/* ---- refusals ---- */

/* A command with a key of another slot changes nothing, and gets an answer that begins with this. It is a kind of
 * deferral (SERVICE_DEFERRED), so the commands behind it in its pipeline are deferred too. The number of the group's
 * latest heir follows in decimal if that has the key, and otherwise 0: the directory lists all earlier heirs. A shard
 * that has been in a transfer goes on with "/", the number of its latest one, "/", and the edge which that has reached.
 */
#define SHARD_REFUSAL "?moved "

static inline bool shard_is_refusal(struct span answer)
{
    return answer.size >= sizeof SHARD_REFUSAL && memcmp(answer.data, SHARD_REFUSAL, sizeof SHARD_REFUSAL - 1) == 0;
}

/* Where a refusal says that the key has gone. What it does not name is 0. */
struct shard_pointer {
    uint32_t heir, transfer, edge;
};
struct shard_pointer shard_refusal_pointer(struct span answer);

static inline uint32_t shard_refusal_heir(struct span answer)
{
    return shard_refusal_pointer(answer).heir;
}
/* The refusal of an XREAD that was waiting goes on with a blank and that command, with the ids that "$" meant when it
 * began. This returns the command, or nothing. */
struct span shard_refusal_command(struct span answer);

/* ---- commands ---- */

/* Appends a command whose one argument is a list of u32, as all commands of a split are. False: no memory. */
bool split_command_encode(struct buffer *out, uint16_t op, const uint32_t *numbers, uint32_t count);
/* Returns how many numbers the command has, or 0 if it is malformed or has more than `capacity`. */
uint32_t split_command_decode(const struct command *command, uint32_t *numbers, uint32_t capacity);

#endif
