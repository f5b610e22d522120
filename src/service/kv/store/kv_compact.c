/* Compaction of a member's heap. When values change their size, or most keys go, the survivors keep many runs of blocks
 * nearly empty, and no run can go back to the system. So the keys are walked in pieces, and blocks in sparse runs are
 * moved together. That changes addresses only: it is no part of the state, and each member does it when it likes. */
#include "service/kv/kv_state.h"

enum { SCATTERED_BYTES_MIN = 2 << 20, PIECE_BLOCKS = 256, LEAVES_A_BRANCH = 32 };

static bool is_due(struct kv *kv)
{
    struct kv_compaction *state = &kv->compaction;
    uint64_t scattered = heap_scattered(kv->heap);
    if (scattered < state->left_bytes)
        state->left_bytes = scattered;
    /* What the last pass could not win does not cause another. */
    return scattered > state->left_bytes + SCATTERED_BYTES_MIN + heap_used(kv->heap) / 8;
}

static struct entry *compact_entry(struct kv *kv, struct database *database, uint64_t hash, struct entry *old)
{
    struct entry *entry = heap_compact(kv->heap, old);
    if (entry == old)
        return entry;
    kv_table_replace(database->table, hash, old, entry);
    if (entry_deadline_ms(entry) != KV_NEVER)
        kv_deadlines_rehome(&database->deadlines, entry);
    return entry;
}

/* True at the end of the row. */
static bool compact_row(struct kv *kv, struct entry *entry, int *blocks_left)
{
    struct kv_compaction *state = &kv->compaction;
    struct items row = entry_items(kv, entry);
    if (row.root == NULL || entry->lodges)
        return true;
    while (state->rank < items_count(&row) && *blocks_left > 0) {
        state->rank = items_compact(&row, state->rank);
        *blocks_left -= state->rank < items_count(&row) ? LEAVES_A_BRANCH : 1;
    }
    entry_set_root(entry, row.root);
    return state->rank >= items_count(&row);
}

/* True at the end of the database. */
static bool compact_database(struct kv *kv, struct database *database)
{
    struct kv_compaction *state = &kv->compaction;
    struct table_cursor cursor;
    int blocks_left = PIECE_BLOCKS;
    if (database->table->count == 0)
        return true;
    kv_table_seek(database->table, state->position, &cursor);
    for (struct entry *entry; (entry = kv_table_next(database->table, &cursor)) != NULL; state->rank = 0) {
        uint64_t hash = kv_table_hash(database->table, entry_key(entry));
        state->position = hash;
        if (blocks_left-- <= 0 || !compact_row(kv, compact_entry(kv, database, hash, entry), &blocks_left))
            return false;
    }
    return true;
}

bool kv_compact(struct kv *kv)
{
    invariant(!kv->undo.running && kv->overlay == NULL, "KV-STORE blocks are moved between deliveries");
    struct kv_compaction *state = &kv->compaction;
    /* An open checkpoint is no obstacle: it points only into shared rows and large strings, and neither is moved. */
    if (kv->restore.running || (!state->running && !is_due(kv)))
        return false;
    state->running = true;
    if (!compact_database(kv, kv->databases[state->db]))
        return true;
    state->position = state->rank = 0;
    /* The service keeps views of its own rows, so those stay where they are. */
    if (++state->db == KV_DATABASES)
        *state = (struct kv_compaction){.left_bytes = heap_scattered(kv->heap)};
    return state->running;
}
