/* The index of keys by slot (kv_slots.h).
 *
 * A key stands in the index as a *mark* of 48 bits: its slot, and then the high 34 bits of its hash. The table finds
 * the entry from those bits. So the index holds no address of an entry, and need not hear that one has moved. Keys with
 * the same mark are told apart by their order in the table, where the mark stands once for each.
 *
 * The marks are in a burst trie (Heinz, Zobel and Williams, "Burst tries", ACM TOIS 2002). A leaf is a sorted array,
 * which becomes a branch of 16 leaves when it is full. So the size follows the number of keys, whether they have one
 * slot or all. Each cell of the trie has the figures of all keys below it. */
#include "service/kv/shard/kv_slots.h"

#include "base/heap_growth.h"
#include "base/panic.h"
#include "service/kv/kv_state.h"

enum {
    HASH_BITS = 64 - SLOT_INDEX_LOW_BITS,
    MARK_BITS = 48,
    DIGIT_BITS = 4,
    FANOUT = 1 << DIGIT_BITS,
    LEAF_FULL = 768,
    BRANCH_SPARSE = 512, /* a branch with so few keys becomes a leaf */
    PIECE_KEYS = 1024,
    BYTES_A_KEY_MAX = 12,
};
_Static_assert(SLOT_COUNT == 1 << (MARK_BITS - HASH_BITS), "a mark begins with the slot");

static const uint64_t ALL_HASHES = UINT64_C(1) << HASH_BITS;

struct mark {
    uint16_t low, middle, high;
};

static uint64_t mark_of(uint32_t slot, uint64_t hash)
{
    return (uint64_t)slot << HASH_BITS | hash >> SLOT_INDEX_LOW_BITS;
}

static uint64_t mark_at(const struct slot_cell *leaf, uint64_t rank)
{
    const struct mark *mark = (const struct mark *)leaf->below + rank;
    return (uint64_t)mark->high << 32 | (uint64_t)mark->middle << 16 | mark->low;
}

/* Of the first mark that is not lower. */
static uint64_t rank_of(const struct slot_cell *leaf, uint64_t mark)
{
    uint64_t low = 0, high = leaf->keys;
    while (low < high) {
        uint64_t middle = (low + high) / 2;
        if (mark_at(leaf, middle) < mark)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* `bits` is the number of a mark's low bits in which the keys of a cell may differ. It becomes that of the child. */
static struct slot_cell *child_of(const struct slot_cell *branch, uint64_t mark, uint32_t *bits)
{
    *bits -= DIGIT_BITS;
    return (struct slot_cell *)branch->below + (mark >> *bits) % FANOUT;
}

/* ---- from marks to entries ---- */

static struct entry *entry_at(const struct table *table, const struct slot_cell *leaf, uint64_t rank)
{
    enum { AHEAD = 4 };
    uint64_t mark = mark_at(leaf, rank);
    struct table_cursor cursor;
    if (rank + AHEAD < leaf->keys)
        __builtin_prefetch(kv_table_slot_of(table, mark_at(leaf, rank + AHEAD) << SLOT_INDEX_LOW_BITS));
    kv_table_seek(table, mark << SLOT_INDEX_LOW_BITS, &cursor);
    for (;;) {
        struct entry *entry = kv_table_next(table, &cursor);
        invariant(entry != NULL, "KV-SLOTS each mark has an entry");
        if (slot_of_key(entry_key(entry)) == mark >> HASH_BITS && (rank == 0 || mark_at(leaf, --rank) != mark))
            return entry;
    }
}

static void count_entry(const struct table *table, const struct entry *entry, struct slot_figures *sum)
{
    sum->keys++;
    sum->expiring += entry_deadline_ms(entry) != KV_NEVER;
    sum->bytes += kv_store_charge_in(table->pool, entry);
}

static struct slot_figures count_ranks(const struct table *table, const struct slot_cell *leaf, uint64_t first,
                                       uint64_t end)
{
    struct slot_figures sum = {0};
    for (uint64_t rank = first; rank < end; rank++)
        count_entry(table, entry_at(table, leaf, rank), &sum);
    return sum;
}

/* ---- changes ---- */

static bool free_cell(struct slot_cell *cell, struct heap *heap, uint64_t *bytes)
{
    for (uint32_t i = 0; cell->is_branch && i < FANOUT; i++)
        if (!free_cell((struct slot_cell *)cell->below + i, heap, bytes))
            return false;
    if (cell->below != NULL) {
        if (*bytes == 0)
            return false;
        size_t size = heap_size_of(cell->below);
        *bytes -= size < *bytes ? size : *bytes;
        heap_free(heap, cell->below);
    }
    *cell = (struct slot_cell){0};
    return true;
}

bool slot_index_free_some(struct slot_index *index, struct heap *heap, uint64_t *bytes)
{
    index->end = 0;
    return free_cell(&index->root, heap, bytes);
}

/* Makes a leaf a branch. False when the heap is full, and then the trie is only fit to be freed. */
static bool burst(const struct table *table, struct slot_cell *cell, uint32_t bits)
{
    const struct slot_cell leaf = *cell;
    struct slot_cell *children = heap_alloc_zero(table->heap, FANOUT * sizeof *children);
    if (children == NULL)
        return false;
    cell->below = children;
    cell->is_branch = true;
    uint64_t first = 0;
    while (first < leaf.keys) {
        uint32_t child_bits = bits;
        struct slot_cell *child = child_of(cell, mark_at(&leaf, first), &child_bits);
        uint64_t end = rank_of(&leaf, ((mark_at(&leaf, first) >> child_bits) + 1) << child_bits);
        size_t size = (end - first) * sizeof(struct mark);
        if ((child->below = heap_alloc(table->heap, size)) == NULL)
            break;
        memcpy(child->below, (const struct mark *)leaf.below + first, size);
        struct slot_figures sum = count_ranks(table, &leaf, first, end);
        child->keys = (uint32_t)sum.keys;
        child->expiring = sum.expiring;
        child->bytes = sum.bytes;
        first = end;
    }
    heap_free(table->heap, leaf.below);
    return first == leaf.keys;
}

static bool add_mark(struct slot_cell *cell, const struct table *table, uint64_t mark)
{
    for (uint32_t bits = MARK_BITS; cell->is_branch || (cell->keys >= LEAF_FULL && bits > 0);) {
        if (!cell->is_branch && !burst(table, cell, bits))
            return false;
        cell->keys++;
        cell = child_of(cell, mark, &bits);
    }
    uint64_t rank = rank_of(cell, mark);
    struct mark *marks = heap_resize(table->heap, cell->below, ((size_t)cell->keys + 1) * sizeof *marks);
    if (marks == NULL)
        return false;
    memmove(marks + rank + 1, marks + rank, (cell->keys - rank) * sizeof *marks);
    marks[rank] = (struct mark){(uint16_t)mark, (uint16_t)(mark >> 16), (uint16_t)(mark >> 32)};
    cell->below = marks;
    cell->keys++;
    return true;
}

bool slot_index_add(struct slot_index *index, const struct table *table, struct span key, uint64_t hash)
{
    if (add_mark(&index->root, table, mark_of(slot_of_key(key), hash)))
        return true;
    (void)slot_index_free_some(index, table->heap, &(uint64_t){UINT64_MAX});
    return false;
}

/* Moves the marks of a cell to `to`, frees what it had, and returns their end. */
static struct mark *gather(const struct slot_cell *cell, struct heap *heap, struct mark *to)
{
    for (uint32_t i = 0; cell->is_branch && i < FANOUT; i++)
        to = gather((const struct slot_cell *)cell->below + i, heap, to);
    if (!cell->is_branch && cell->keys > 0) {
        memcpy(to, cell->below, cell->keys * sizeof *to); /* NOLINT(clang-analyzer-core.NonNullParamChecker) */
        to += cell->keys;
    }
    heap_free(heap, cell->below);
    return to;
}

/* Makes a cell a leaf without spare room, if the heap allows that. */
static void tighten(struct slot_cell *cell, struct heap *heap)
{
    struct mark *marks = NULL;
    if (cell->keys > 0 && (marks = heap_alloc(heap, cell->keys * sizeof *marks)) == NULL)
        return;
    (void)gather(cell, heap, marks);
    cell->below = marks;
    cell->is_branch = false;
}

void slot_index_remove(struct slot_index *index, struct heap *heap, struct span key, uint64_t hash)
{
    uint64_t mark = mark_of(slot_of_key(key), hash);
    struct slot_cell *cell = &index->root, *sparse = NULL;
    for (uint32_t bits = MARK_BITS; cell->is_branch; cell = child_of(cell, mark, &bits))
        if (--cell->keys <= BRANCH_SPARSE && sparse == NULL)
            sparse = cell;
    struct mark *marks = cell->below;
    uint64_t rank = rank_of(cell, mark);
    invariant(rank < cell->keys && mark_at(cell, rank) == mark, "KV-SLOTS each entry has a mark");
    cell->keys--;
    memmove(marks + rank, marks + rank + 1, (cell->keys - rank) * sizeof *marks);
    size_t size = cell->keys * sizeof *marks;
    if (sparse != NULL)
        tighten(sparse, heap);
    else if (size == 0 || heap_size_of(marks) > size + size / 5 + HEAP_ALIGNMENT)
        tighten(cell, heap);
}

void slot_index_charge(struct slot_index *index, struct span key, uint64_t hash, uint64_t expiring, uint64_t bytes)
{
    uint64_t mark = mark_of(slot_of_key(key), hash);
    uint32_t bits = MARK_BITS;
    for (struct slot_cell *cell = &index->root;; cell = child_of(cell, mark, &bits)) {
        cell->expiring += expiring;
        cell->bytes += bytes;
        if (!cell->is_branch)
            return;
    }
}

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
