/* Inside the index of keys by slot (kv_slot_index.h).
 *
 * A key stands in the index as a *mark* of 48 bits: its slot, and then the high 34 bits of its hash. The table finds
 * the entry from those bits. So the index holds no address of an entry, and need not hear that one has moved. Keys with
 * the same mark are told apart by their order in the table, where the mark stands once for each.
 *
 * The marks are in a burst trie (Heinz, Zobel and Williams, "Burst tries", ACM TOIS 2002). A leaf is a sorted array,
 * which becomes a branch of 16 leaves when it is full. So the size follows the number of keys, whether they have one
 * slot or all. Each cell of the trie has the figures of all keys below it. */
#ifndef LOCKSTEP_SERVICE_KV_SLOT_MARKS_H
#define LOCKSTEP_SERVICE_KV_SLOT_MARKS_H

#include "base/key_slot.h"
#include "service/kv/kv_state.h"

enum {
    HASH_BITS = 64 - SLOT_INDEX_LOW_BITS,
    MARK_BITS = 48,
    DIGIT_BITS = 4,
    FANOUT = 1 << DIGIT_BITS,
};
_Static_assert(SLOT_COUNT == 1 << (MARK_BITS - HASH_BITS), "a mark begins with the slot");

struct mark {
    uint16_t low, middle, high;
};

static inline uint64_t mark_of(uint32_t slot, uint64_t hash)
{
    return (uint64_t)slot << HASH_BITS | hash >> SLOT_INDEX_LOW_BITS;
}

static inline uint64_t mark_at(const struct slot_cell *leaf, uint64_t rank)
{
    const struct mark *mark = (const struct mark *)leaf->below + rank;
    return (uint64_t)mark->high << 32 | (uint64_t)mark->middle << 16 | mark->low;
}

/* Of the first mark that is not lower. */
static inline uint64_t rank_of(const struct slot_cell *leaf, uint64_t mark)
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
static inline struct slot_cell *child_of(const struct slot_cell *branch, uint64_t mark, uint32_t *bits)
{
    *bits -= DIGIT_BITS;
    return (struct slot_cell *)branch->below + (mark >> *bits) % FANOUT;
}

/* ---- from marks to entries ---- */

static inline struct entry *entry_at(const struct table *table, const struct slot_cell *leaf, uint64_t rank)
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

static inline void count_entry(const struct table *table, const struct entry *entry, struct slot_figures *sum)
{
    sum->keys++;
    sum->expiring += entry_deadline_ms(entry) != KV_NEVER;
    sum->bytes += kv_store_charge_in(table->pool, entry);
}

static inline struct slot_figures count_ranks(const struct table *table, const struct slot_cell *leaf, uint64_t first,
                                              uint64_t end)
{
    struct slot_figures sum = {0};
    for (uint64_t rank = first; rank < end; rank++)
        count_entry(table, entry_at(table, leaf, rank), &sum);
    return sum;
}

#endif
