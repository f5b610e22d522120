/* Old versions for a running checkpoint, and the marks for increments (kv_snapshot.h). */
#include "service/kv/store/kv_snapshot.h"

#include "service/kv/store/kv_base_rows.h"

void kv_snapshot_mark(struct kv *kv, const struct spot *spot, uint64_t bytes)
{
    invariant(checkpoint_tracks(kv, spot), "KV-SNAPSHOT only what the base may have is marked");
    struct changes *changes = &kv->databases[spot->db]->changes;
    changes->kept_bytes -= bytes < changes->kept_bytes ? bytes : changes->kept_bytes;
    changes_mark(changes, kv->heap, changes_range_of(changes, spot->hash));
}

bool kv_snapshot_keep(struct kv *kv, const struct spot *spot)
{
    invariant(kv->checkpoint.running && checkpoint_wants(kv, spot),
              "KV-SNAPSHOT only what a running checkpoint has yet to write is kept");
    struct database *database = kv->databases[spot->db];
    if (database->saved == NULL)
        database->saved = kv_database_create(kv);
    return database->saved != NULL && kv_table_insert(database->saved->table, spot->hash, spot->block);
}

void kv_snapshot_set_use(struct kv *kv, const struct spot *spot, uint32_t use)
{
    if (spot->entry->use == use)
        return;
    const struct changes *changes = &kv->databases[spot->db]->changes;
    if (checkpoint_tracks(kv, spot) && !changes_has(changes, changes_range_of(changes, spot->hash))) {
        bool stays = base_rows_find(kv->databases[spot->db], spot->key).count > 0;
        kv_snapshot_mark(kv, spot, stays ? 0 : kv_store_charge(kv, spot->entry));
    }
    struct items *uses = &kv->databases[spot->db]->uses;
    struct item_key key = {.tail = spot->key};
    uint8_t old[4];
    uint64_t rank;
    struct item_usage usage = kv->pool.usage; /* other members may have no checkpoint open */
    store_u32(old, spot->entry->use);
    if (checkpoint_wants(kv, spot) && !items_search(uses, &key, &rank, NULL))
        items_insert(uses, rank, &key, span_of(old, sizeof old));
    spot->entry->use = use;
    kv->pool.usage = usage;
}
