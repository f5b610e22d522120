/* How much of what a shard stores is its own, while the keys of other slots are hidden (kv_shard.h).
 *
 * Before a split each member counts the keys of the slots that it will have, a piece at a time, and the store keeps
 * that count up to date. So a command that asks for it after the split need not walk the keys. Where the count is
 * missing, as after a restart, the command completes it: the answer never depends on the member. */
#include "service/kv/shard/kv_shard.h"

enum { PIECE_KEYS = 2048 };

static bool has_key(const struct slot_tally *tally, struct span key)
{
    uint32_t slot = slot_of_key(key);
    return slot >= tally->first_slot && slot < tally->end_slot;
}

bool kv_tally_counts(const struct slot_tally *tally, const struct spot *spot)
{
    return (tally->is_whole || spot->hash < tally->position) && has_key(tally, spot->key);
}

static void count_entry(struct slot_tally *tally, const struct table *table, const struct entry *entry)
{
    if (!has_key(tally, entry_key(entry)))
        return;
    tally->keys++;
    tally->expiring += entry_deadline_ms(entry) != KV_NEVER;
    tally->bytes += kv_store_charge_in(table->pool, entry);
}

/* Looks at about `*left` more keys. A piece never ends between two keys of the same hash. */
static bool count_some(struct database *database, uint32_t first_slot, uint32_t end_slot, uint64_t *left)
{
    struct slot_tally *tally = &database->tally;
    const struct table *table = database->table;
    struct table_cursor cursor;
    if (first_slot == end_slot) {
        *tally = (struct slot_tally){0};
        return true;
    }
    if (tally->first_slot != first_slot || tally->end_slot != end_slot)
        *tally = (struct slot_tally){.first_slot = first_slot, .end_slot = end_slot};
    if (tally->is_whole)
        return true;
    kv_table_seek(table, tally->position, &cursor);
    for (const struct entry *entry, *last = NULL; (entry = kv_table_next(table, &cursor)) != NULL; last = entry) {
        if (*left > 0) {
            --*left;
        } else {
            tally->position = kv_table_hash(table, entry_key(entry));
            if (last == NULL || kv_table_hash(table, entry_key(last)) != tally->position)
                return false;
        }
        count_entry(tally, table, entry);
    }
    return tally->is_whole = true;
}

bool kv_shard_tally_some(struct kv *kv, uint32_t first_slot, uint32_t end_slot)
{
    uint64_t left = PIECE_KEYS;
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        if (!count_some(kv->databases[db], first_slot, end_slot, &left))
            return false;
    return true;
}

void kv_shard_tally_end(struct kv *kv)
{
    (void)kv_shard_tally_some(kv, 0, 0);
}

struct database_figures kv_shard_count_keys(const struct kv *kv, uint32_t db)
{
    struct database *database = kv->databases[db];
    int64_t mean_ms = kv_deadlines_mean(&database->deadlines);
    struct database_figures figures = {.keys = database->table->count,
                                       .expiring = database->deadlines.count,
                                       .left_ms = mean_ms > kv->now_ms ? mean_ms - kv->now_ms : 0};
    if (!kv->shard.sheds)
        return figures;
    (void)count_some(database, kv->shard.first_slot, kv->shard.end_slot, &(uint64_t){UINT64_MAX});
    figures.keys = database->tally.keys;
    figures.expiring = database->tally.expiring;
    return figures;
}

uint64_t kv_shard_hidden_bytes(const struct kv *kv)
{
    uint64_t bytes = 0;
    for (uint32_t db = 0; db < KV_DATABASES && kv->shard.sheds; db++) {
        const struct slot_tally *tally = &kv->databases[db]->tally;
        bool is_own = tally->first_slot == kv->shard.first_slot && tally->end_slot == kv->shard.end_slot;
        bytes += kv->databases[db]->bytes - (is_own ? tally->bytes : 0);
    }
    return bytes;
}
