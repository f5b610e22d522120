/* Building the index of keys by slot, and asking it (kv_slots.h). */
#include "service/kv/shard/kv_slots.h"

#include "base/heap_growth.h"
#include "service/kv/kv_state.h"
#include "service/kv/store/kv_slot_marks.h"

enum { PIECE_KEYS = 1024, BYTES_A_KEY_MAX = 12 };

static const uint64_t ALL_HASHES = UINT64_C(1) << HASH_BITS;

/* ---- building ---- */

/* Sets a cursor of the table before the entries that the index lacks. False: it is complete. */
static bool seek_beyond(const struct slot_index *index, const struct table *table, uint64_t hash,
                        struct table_cursor *out)
{
    if (index->end == ALL_HASHES)
        return false;
    kv_table_seek(table, slot_index_covers(index, hash) ? index->end << SLOT_INDEX_LOW_BITS : hash, out);
    return true;
}

/* Adds about `*left` keys. Returns as kv_slots_build_some does. */
static bool build_database(struct database *database, uint32_t *left)
{
    struct slot_index *index = &database->slots;
    const struct table *table = database->table;
    struct table_cursor cursor;
    if (!seek_beyond(index, table, 0, &cursor) ||
        (table->count > 0 && !heap_has_room(table->heap, (size_t)2 * BYTES_A_KEY_MAX * PIECE_KEYS)))
        return true;
    for (const struct entry *entry; (entry = kv_table_next(table, &cursor)) != NULL; *left -= *left > 0) {
        uint64_t hash = kv_table_hash(table, entry_key(entry));
        struct slot_figures one = {0};
        if (*left == 0 && !slot_index_covers(index, hash))
            return false;
        index->end = (hash >> SLOT_INDEX_LOW_BITS) + 1;
        if (!slot_index_add(index, table, entry_key(entry), hash))
            return true;
        count_entry(table, entry, &one);
        slot_index_charge(index, entry_key(entry), hash, one.expiring, one.bytes);
    }
    index->end = ALL_HASHES;
    return true;
}

bool kv_slots_build_some(struct kv *kv)
{
    uint32_t left = PIECE_KEYS;
    bool is_complete = true;
    if (kv->slot_indexing == SLOTS_INDEXED)
        return true;
    kv->slot_indexing = SLOTS_BEING_INDEXED;
    for (uint32_t db = 0; db < KV_DATABASES; db++) {
        if (!build_database(kv->databases[db], &left))
            return false;
        is_complete &= kv->databases[db]->slots.end == ALL_HASHES;
    }
    if (is_complete)
        kv->slot_indexing = SLOTS_INDEXED;
    return true;
}

/* ---- counting ---- */

static void add_figures(struct slot_figures *sum, const struct slot_cell *cell)
{
    sum->keys += cell->keys;
    sum->expiring += cell->expiring;
    sum->bytes += cell->bytes;
}

static struct slot_figures figures_less(struct slot_figures all, struct slot_figures part)
{
    return (struct slot_figures){all.keys - part.keys, all.expiring - part.expiring, all.bytes - part.bytes};
}

/* Of the indexed keys of lower slots. In the last leaf, it looks up the entries of the smaller side. */
static struct slot_figures count_below(const struct database *database, uint32_t slot)
{
    const struct slot_cell *cell = &database->slots.root;
    uint64_t mark = mark_of(slot, 0);
    struct slot_figures sum = {0};
    for (uint32_t bits = MARK_BITS; cell->is_branch && slot < SLOT_COUNT;) {
        const struct slot_cell *before = cell->below;
        for (cell = child_of(cell, mark, &bits); before < cell; before++)
            add_figures(&sum, before);
    }
    uint64_t rank = slot < SLOT_COUNT ? rank_of(cell, mark) : cell->keys;
    if (rank > cell->keys / 2) {
        add_figures(&sum, cell);
        return figures_less(sum, count_ranks(database->table, cell, rank, cell->keys));
    }
    while (rank > 0)
        count_entry(database->table, entry_at(database->table, cell, --rank), &sum);
    return sum;
}

struct slot_figures kv_slots_count(const struct kv *kv, uint32_t db, uint32_t first_slot, uint32_t end_slot)
{
    const struct database *database = kv->databases[db];
    struct table_cursor cursor;
    if (first_slot >= end_slot || database->table->count == 0)
        return (struct slot_figures){0};
    struct slot_figures sum = figures_less(count_below(database, end_slot), count_below(database, first_slot));
    if (!seek_beyond(&database->slots, database->table, 0, &cursor))
        return sum;
    for (const struct entry *entry; (entry = kv_table_next(database->table, &cursor)) != NULL;) {
        uint32_t slot = slot_of_key(entry_key(entry));
        if (slot >= first_slot && slot < end_slot)
            count_entry(database->table, entry, &sum);
    }
    return sum;
}

/* ---- walking ---- */

static void seek_mark(struct slot_cursor *cursor, uint64_t mark)
{
    uint32_t bits = MARK_BITS;
    for (cursor->leaf = &cursor->index->root; cursor->leaf->is_branch;)
        cursor->leaf = child_of(cursor->leaf, mark, &bits);
    cursor->rank = rank_of(cursor->leaf, mark);
    cursor->leaf_end = ((mark >> bits) + 1) << bits;
}

void kv_slots_seek(const struct kv *kv, uint32_t db, uint32_t slot, uint64_t hash, struct slot_cursor *out)
{
    const struct database *database = kv->databases[db];
    *out = (struct slot_cursor){.index = &database->slots, .table = database->table, .slot = slot, .hash = hash};
    seek_mark(out, mark_of(slot, hash));
    (void)seek_beyond(out->index, out->table, hash, &out->place);
}

/* NULL when the index has no more of the slot. */
static struct entry *next_indexed(struct slot_cursor *cursor)
{
    while (cursor->rank == cursor->leaf->keys && cursor->leaf_end >> HASH_BITS == cursor->slot)
        seek_mark(cursor, cursor->leaf_end);
    if (cursor->rank == cursor->leaf->keys || mark_at(cursor->leaf, cursor->rank) >> HASH_BITS != cursor->slot)
        return NULL;
    return entry_at(cursor->table, cursor->leaf, cursor->rank++);
}

struct entry *kv_slots_next(struct slot_cursor *cursor)
{
    struct entry *entry;
    while (cursor->leaf != NULL && (entry = next_indexed(cursor)) != NULL)
        if (mark_at(cursor->leaf, cursor->rank - 1) != mark_of(cursor->slot, cursor->hash) ||
            kv_table_hash(cursor->table, entry_key(entry)) >= cursor->hash)
            return entry;
    cursor->leaf = NULL;
    while (cursor->index->end < ALL_HASHES && (entry = kv_table_next(cursor->table, &cursor->place)) != NULL)
        if (slot_of_key(entry_key(entry)) == cursor->slot)
            return entry;
    return NULL;
}
