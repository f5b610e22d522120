/* Giving a state other slots (transfer_settle.h). */
#include "service/kv/transfer/transfer_settle.h"

#include "service/kv/lock/kv_lock.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/transfer/transfer_internal.h"

/* Leftovers are only a part of what their slots had, so they must not come to light if the shard gets those slots. */
static void abandon_slice(struct kv *kv)
{
    if (kv->shard.transfer.phase == SLICE_STAGING)
        leftovers_begin(&kv->shard.transfer);
    while (!leftovers_drop_some(kv))
        continue;
    kv_row_clear(kv, TRANSFER_STAGED);
    kv_row_clear(kv, TRANSFER_VALUE);
    kv_row_clear(kv, TRANSFER_REST);
}

/* The same holds for the keys that the shard was dropping after a split or an earlier recovery. But a parent keeps all
 * keys of an heir that is not confirmed, and a state that has this generation already is given to its next shard. */
static void finish_shedding(struct kv *kv, uint64_t generation)
{
    while (kv->shard.sheds && kv->shard.split.phase != SPLIT_DIVIDED && kv->shard.generation != generation)
        kv_shard_shed_some(kv);
}

static void take_claims(struct kv *kv, const struct prefix_claims *claims)
{
    kv_row_clear(kv, TRANSFER_CLAIMS);
    transfer_load_claims(kv);
    for (uint32_t i = 0; i < claims->count && kv->shard.prefix.size == 0; i++)
        transfer_move_claim(kv, &claims->claims[i].prefix, claims->claims[i].end_slot);
}

static bool has_same_keys(const struct kv_shard *one, const struct kv_shard *other)
{
    bool same = one->first_slot == other->first_slot && one->end_slot == other->end_slot &&
                key_prefix_equal(&one->prefix, &other->prefix) && one->claims.count == other->claims.count;
    for (uint32_t i = 0; same && i < one->claims.count; i++)
        same = key_prefix_equal(&one->claims.claims[i].prefix, &other->claims.claims[i].prefix) &&
               one->claims.claims[i].end_slot == other->claims.claims[i].end_slot;
    return same && one->has_range == other->has_range;
}

void kv_shard_settle(struct kv *kv, const struct kv_shard *wanted)
{
    struct kv_shard *shard = &kv->shard;
    abandon_slice(kv);
    finish_shedding(kv, wanted->generation);
    const struct kv_shard before = *shard;
    shard->group = wanted->group;
    shard->has_range = wanted->group != 0 || wanted->end_slot - wanted->first_slot < SLOT_COUNT;
    shard->first_slot = wanted->first_slot;
    shard->end_slot = shard->has_range ? wanted->end_slot : 0; /* `default` with all slots is as without shards */
    shard->generation = wanted->generation;
    shard->split = (struct kv_split){0};
    shard->transfer = (struct kv_transfer){.number = wanted->transfer.number, .founded = true};
    transfer_set_prefix(kv, &wanted->prefix);
    take_claims(kv, &wanted->claims);
    if (!shard->has_range) {
        shard->sheds = false; /* it owns all keys, though its range looks empty */
    } else if (!has_same_keys(shard, &before) || before.transfer.role != TRANSFER_ENDED) {
        shard->sheds = true;
        kv_shard_shed_anew(kv);
    }
    kv_shard_store(kv);
    transfer_store(kv);
}

void kv_shard_stop_at(struct kv *kv, uint32_t edge, uint32_t receiver, uint64_t handed_attempt, int64_t time_ns)
{
    struct kv_transfer *transfer = &kv->shard.transfer;
    transfer->first_slot = transfer->end_slot = edge;
    if (handed_attempt != 0) {
        transfer->role = TRANSFER_GIVES;
        transfer->partner = receiver;
        transfer->attempt = transfer->decided = handed_attempt;
        transfer->phase = SLICE_DECIDED;
        transfer->time_ns = time_ns;
        transfer->token = kv_token_last(kv);
    }
    transfer_store(kv);
}
