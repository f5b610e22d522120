/* Dropping what a shard stores without owning it, and the end of a transfer (transfer.h).
 *
 * Each step looks at a bounded number of keys, in the order of their slots, databases and hashes, which is the same at
 * all members. No client is told: the keys go on existing in the other shard. */
#include "base/panic.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/shard/kv_slots.h"
#include "service/kv/transfer/transfer_internal.h"
#include "service/kv/tx/tx.h"

enum { STEP_KEYS = 1024, BATCH_KEYS = 256, BYTES_A_KEY = 4096 /* of a large string count as one more key */ };

static void drop(struct kv *kv, uint32_t db, struct span key)
{
    struct spot spot = kv_store_find(kv, db, key);
    if (kv->checkpoint.running)
        kv_make_room(kv, 0);
    invariant(kv_store_drop(kv, &spot) == NULL, "KV-TRANSFER the heap has the room that the limit of the data leaves");
}

static void spend(uint32_t *left, uint32_t keys)
{
    *left -= keys < *left ? keys : *left;
}

/* ---- the leftovers of a slice ---- */

void leftovers_begin(struct kv_transfer *transfer)
{
    transfer->has_leftovers = true;
    transfer->drop_slot = transfer->slice_first;
    transfer->drop_db = 0;
    transfer->drop_hash = 0;
}

/* True: it has come to the end of the slot in that database. */
static bool drop_batch(struct kv *kv, uint32_t *left)
{
    struct kv_transfer *transfer = &kv->shard.transfer;
    const struct entry *batch[BATCH_KEYS], *entry;
    struct slot_cursor cursor;
    uint32_t count = 0;
    kv_slots_seek(kv, transfer->drop_db, transfer->drop_slot, transfer->drop_hash, &cursor);
    while ((entry = kv_slots_next(&cursor)) != NULL && count<BATCH_KEYS && * left> 0) {
        bool goes = !kv_shard_has(&kv->shard, entry_key(entry), transfer->drop_slot);
        if (goes)
            batch[count++] = entry;
        spend(left, 1 + (goes ? entry_value_size(entry) / BYTES_A_KEY : 0));
    }
    transfer->drop_hash = entry != NULL ? kv_table_hash(kv->databases[transfer->drop_db]->table, entry_key(entry)) : 0;
    for (uint32_t i = 0; i < count; i++)
        drop(kv, transfer->drop_db, entry_key(batch[i]));
    return entry == NULL;
}

static void drop_staged(struct kv *kv, uint32_t *left)
{
    struct kv_row_walk walk = kv_row_walk(kv, TRANSFER_STAGED, (struct item_key){0});
    for (struct item item; *left > 0 && kv_row_next(&walk, &item); --*left)
        stage_drop_own(kv, item.key);
    kv_row_stop(&walk);
}

bool leftovers_drop_some(struct kv *kv)
{
    struct kv_transfer *transfer = &kv->shard.transfer;
    uint32_t left = STEP_KEYS;
    if (!transfer->has_leftovers)
        return true;
    while (!kv_slots_build_some(kv)) /* or each slot would take a walk over all keys, as just after a restart */
        continue;
    struct quiet quiet = quiet_begin(kv);
    drop_staged(kv, &left);
    while (left > 0 && transfer->drop_slot < transfer->slice_end) {
        if (kv->databases[transfer->drop_db]->table->count > 0 && !drop_batch(kv, &left))
            continue;
        transfer->drop_hash = 0;
        transfer->drop_db = (transfer->drop_db + 1) % KV_DATABASES;
        transfer->drop_slot += transfer->drop_db == 0;
    }
    transfer->has_leftovers = transfer->drop_slot < transfer->slice_end;
    quiet_end(kv, quiet);
    return !transfer->has_leftovers;
}

/* ---- the locks and records that have been given away ---- */

static bool is_given_away(struct kv *kv, const struct entry *entry)
{
    struct own_route route;
    return own_route_of(kv, entry_key(entry), entry, &route) && route.slot < SLOT_COUNT &&
           !kv_shard_has(&kv->shard, route.key, route.slot);
}

/* Ending a lease changes other own rows, so the walk finds its place again after each. True: none is left. */
static bool sweep_some(struct kv *kv)
{
    struct kv_transfer *transfer = &kv->shard.transfer;
    struct quiet quiet = quiet_begin(kv);
    for (uint32_t left = STEP_KEYS; transfer->sweeps && left > 0;) {
        const struct table *table = kv->databases[KV_OWN]->table;
        const struct entry *entry;
        struct table_cursor cursor;
        kv_table_seek(table, transfer->sweep_hash, &cursor);
        while ((entry = kv_table_next(table, &cursor)) != NULL && --left > 0 && !is_given_away(kv, entry))
            continue;
        transfer->sweeps = entry != NULL;
        transfer->sweep_hash = entry != NULL ? kv_table_hash(table, entry_key(entry)) : 0;
        if (entry != NULL && left > 0 && !kv_lock_forget(kv, entry_key(entry)))
            drop(kv, KV_OWN, entry_key(entry));
    }
    quiet_end(kv, quiet);
    return !transfer->sweeps;
}

/* ---- the end ---- */

/* If `default` has given nothing away, the cluster is without shards again. */
static void finish(struct kv *kv)
{
    struct kv_shard *shard = &kv->shard;
    shard->transfer.role = TRANSFER_ENDED;
    if (shard->group == 0 && shard->end_slot - shard->first_slot == SLOT_COUNT) {
        shard->has_range = false;
        shard->end_slot = 0;
        kv_shard_store(kv);
    }
}

/* At the giver, `count` is as for TRANSFER_OPEN. The receiver gets this only when the giver has ended, and so can never
 * decide what is staged. A shard that has not heard of the transfer yet will never begin it. */
void kv_transfer_end(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct kv_transfer *transfer = &kv->shard.transfer;
    struct transfer_words words;
    if (!transfer_read(call, &words, &(struct span){0}))
        return;
    if (words.number == transfer->number && transfer->role != TRANSFER_ENDED) {
        bool is_owed = transfer->phase == SLICE_DECIDED && words.count != transfer->decided;
        if (kv_call_failed(call, is_owed ? TRANSFER_ERROR_OUTDATED : NULL))
            return;
        if (transfer->phase >= SLICE_STAGING)
            leftovers_begin(transfer);
        transfer->phase = SLICE_NONE;
        if (transfer->downward) /* no later attempt can begin */
            transfer->first_slot = transfer->end_slot;
        transfer->end_slot = transfer->first_slot;
        kv_row_clear(kv, TRANSFER_VALUE);
        kv_row_clear(kv, TRANSFER_REST);
        if (leftovers_drop_some(kv) && sweep_some(kv))
            finish(kv);
        transfer_store(kv);
    } else if (words.number > transfer->number && transfer->role == TRANSFER_ENDED) {
        *transfer = (struct kv_transfer){.number = (uint32_t)words.number,
                                         .first_slot = (uint32_t)words.first_slot,
                                         .end_slot = (uint32_t)words.first_slot,
                                         .founded = transfer->founded,
                                         .retired = transfer->retired};
        transfer_store(kv);
    }
    if (words.number >= transfer->number && transfer->role != TRANSFER_ENDED)
        transfer_answer_again(call);
    else
        kv_call_count(call, 0);
}

/* The first of these steps already closes the shard to new transactions, or they could keep it for ever. */
void kv_transfer_retire(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct kv_shard *shard = &kv->shard;
    if (!transfer_read(call, &(struct transfer_words){0}, &(struct span){0}))
        return;
    bool is_empty = shard->group != 0 && shard->has_range && shard->first_slot == shard->end_slot &&
                    shard->transfer.role == TRANSFER_ENDED;
    if (kv_call_failed(call, is_empty ? NULL : "ERR the shard still has slots"))
        return;
    shard->transfer.retired = true;
    transfer_store(kv);
    if (kv->tx.busy && !rule_is_off(kv->spec, TRANSFER_LETTERS_LOST))
        transfer_answer_again(call);
    else
        kv_call_count(call, 0);
}
