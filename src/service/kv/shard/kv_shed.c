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

void kv_split_shed(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct kv_shard *shard = &kv->shard;
    if (shard->sheds && shard->split.phase != SPLIT_DIVIDED && !call->nested) {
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
    kv_call_ok(call);
}

/* ---- counting ---- */

/* Without a complete index, as after a restart, every count would walk the keys. So the first one completes it,
 * unless a transaction or a script may have put a database aside. */
static struct slot_figures count_own(const struct kv *kv, uint32_t db)
{
    bool builds = kv->shard.first_slot < kv->shard.end_slot && kv->tx.workspace == NULL && !kv->undo.running;
    while (builds && !kv_slots_build_some((struct kv *)kv))
        continue;
    struct slot_figures own = kv_slots_count(kv, db, kv->shard.first_slot, kv->shard.end_slot);
    /* Only the keys of a prefix are hidden within the shard's own slots. */
    const struct kv_transfer *transfer = &kv->shard.transfer;
    bool walks = transfer->prefix.size > 0 && kv->shard.prefix.size == 0;
    for (uint32_t slot = transfer->slice_first; walks && own.keys > 0 && slot < transfer->slice_end; slot++) {
        struct slot_cursor cursor;
        kv_slots_seek(kv, db, slot, 0, &cursor);
        for (const struct entry *entry; (entry = kv_slots_next(&cursor)) != NULL;) {
            bool is_hidden = !kv_shard_has(&kv->shard, entry_key(entry), slot);
            own.keys -= is_hidden;
            own.expiring -= is_hidden && entry_deadline_ms(entry) != KV_NEVER;
        }
    }
    return own;
}

struct database_figures kv_shard_count_keys(const struct kv *kv, uint32_t db)
{
    const struct database *database = kv->databases[db];
    int64_t mean_ms = kv_deadlines_mean(&database->deadlines);
    struct slot_figures own = kv_shard_has_hidden_keys(&kv->shard) ? count_own(kv, db)
                                  : (struct slot_figures){database->table->count, database->deadlines.count, 0};
    return (struct database_figures){
        .keys = own.keys, .expiring = own.expiring, .left_ms = mean_ms > kv->now_ms ? mean_ms - kv->now_ms : 0};
}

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
