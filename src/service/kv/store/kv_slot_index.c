/* Keeping the index of keys by slot up to date (kv_slot_index.h). */
#include "base/heap_growth.h"
#include "service/kv/store/kv_slot_marks.h"

enum {
    LEAF_FULL = 768,
    BRANCH_SPARSE = 512, /* a branch with so few keys becomes a leaf */
};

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
    invariant(slot_index_covers(index, hash), "KV-SLOTS a key is added where the index has been built");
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
