/* Dropping the keys of other slots after a split, and leaving them out of counts meanwhile (kv_shard.h).
 *
 * Each SPLIT_SHED looks at a bounded number of keys, in the order of their hashes, which is the same at all members.
 * No client is told: the keys go on existing in the other shard. */
#include "service/kv/lock/kv_lock.h"
#include "service/kv/shard/kv_shard.h"

enum { PIECE_KEYS = 1024, BYTES_A_KEY = 4096 /* of a large string count as one more key */ };

/* False: there is no memory for the version that a running checkpoint needs. */
static bool drop(struct kv *kv, uint32_t db, const struct entry *entry)
{
    struct spot spot = kv_store_find(kv, db, entry_key(entry));
    return kv_store_drop(kv, &spot) == NULL;
}

/* Looks at up to `*left` keys from the position on. True: none of this database is left to look at. */
static bool shed_database(struct kv *kv, uint32_t *left)
{
    struct kv_shard *shard = &kv->shard;
    const struct table *table = kv->databases[shard->shed_db]->table;
    const struct entry *foreign[PIECE_KEYS], *entry;
    struct table_cursor cursor;
    uint32_t count = 0;
    if (table->count == 0 || (shard->first_slot == shard->end_slot && kv_database_flush(kv, shard->shed_db)))
        return true;
    kv_table_seek(table, shard->shed_position, &cursor);
    while ((entry = kv_table_next(table, &cursor)) != NULL && *left > 0) {
        uint32_t weight = 1;
        if (!kv_shard_owns(shard, entry_key(entry))) {
            foreign[count++] = entry;
            weight += entry_value_size(entry) / BYTES_A_KEY;
        }
        *left -= weight < *left ? weight : *left;
    }
    uint64_t next = entry != NULL ? kv_table_hash(table, entry_key(entry)) : 0;
    for (uint32_t i = 0; i < count; i++)
        if (!drop(kv, shard->shed_db, foreign[i]))
            return false;
    shard->shed_position = next;
    return entry == NULL;
}

void kv_shard_shed_anew(struct kv *kv)
{
    kv->shard.shed_db = 0;
    kv->shard.shed_position = 0;
    kv_shard_store(kv);
}

void kv_shard_shed_some(struct kv *kv)
{
    struct kv_shard *shard = &kv->shard;
    uint8_t wanted = kv->telling.wanted;
    uint32_t left = PIECE_KEYS;
    kv->telling.wanted = 0;
    while (shard->shed_db < KV_DATABASES && shed_database(kv, &left)) {
        shard->shed_db++;
        shard->shed_position = 0;
    }
    kv->telling.wanted = wanted;
    shard->sheds = shard->shed_db < KV_DATABASES;
    if (!shard->sheds)
        kv_leases_shed(kv);
    kv_shard_store(kv);
}

void kv_split_shed(struct kv_call *call)
{
    const struct kv_shard *shard = &call->kv->shard;
    if (shard->sheds && shard->split.phase != SPLIT_DIVIDED && !call->nested)
        kv_shard_shed_some(call->kv);
    kv_call_ok(call);
}

/* ---- counting ---- */

uint64_t kv_shard_hidden_bytes(const struct kv *kv)
{
    uint64_t bytes = 0;
    bool can_tell = kv->shard.sheds || (transfer_hides_keys(&kv->shard.transfer) && kv->slot_indexing == SLOTS_INDEXED);
    for (uint32_t db = 0; db < KV_DATABASES && can_tell; db++) {
        bytes += kv->databases[db]->bytes;
        if (kv->slot_indexing == SLOTS_INDEXED)
            bytes -= kv_slots_count(kv, db, kv->shard.first_slot, kv->shard.end_slot).bytes;
    }
    return bytes;
}

/* Of the keys in the slots that both states own. */
static uint64_t bytes_in_common_slots(const struct kv *kv, const struct kv_shard *other)
{
    uint32_t first = kv->shard.first_slot, end = kv->shard.has_range ? kv->shard.end_slot : SLOT_COUNT;
    uint64_t bytes = 0;
    first = other->first_slot > first ? other->first_slot : first;
    end = other->has_range && other->end_slot < end ? other->end_slot : end;
    for (uint32_t db = 0; db < KV_DATABASES && first < end; db++)
        bytes += kv->slot_indexing == SLOTS_INDEXED ? kv_slots_count(kv, db, first, end).bytes
                                                    : kv->databases[db]->bytes;
    return bytes;
}

uint64_t kv_shard_adopted_early_bytes(const struct kv *kv, const struct kv *giver)
{
    if (kv->shard.transfer.decided == 0 || giver->shard.generation >= kv->shard.generation)
        return 0;
    uint64_t here = bytes_in_common_slots(kv, &giver->shard), there = bytes_in_common_slots(giver, &kv->shard);
    return here < there ? here : there;
}
