/* Which parts of large values the base of increments has (kv_changes.h), so that an increment need not write them.
 *
 * While a base is written, the items of its large values are numbered through, and each block is labelled with the
 * number of its first item (items.h). No number is used twice, also not by a later base. A block loses its label when
 * it changes. So a block whose label is among the numbers of a key holds the same items as that key's value in the
 * base, and the label says where. That needs no old versions, and no command has to report what it did.
 *
 * A value can refer only to the same key in the base. So after a RENAME it is written whole. Two values that share
 * blocks after a COPY share their labels too, and only the one that the base wrote last can use them.
 *
 * This is no part of the replicated state. */
#ifndef LOCKSTEP_SERVICE_KV_BASE_ROWS_H
#define LOCKSTEP_SERVICE_KV_BASE_ROWS_H

#include "service/kv/store/kv_snapshot.h"

/* Notes that the base has this value, and returns the numbers for its items. It gets none if it is too small to be
 * worth that, or if the heap is full. */
struct base_row base_rows_add(struct kv *kv, struct database *database, struct span key, const struct items *row);
/* What base_rows_add has returned for that key; else no numbers. */
struct base_row base_rows_find(const struct database *database, struct span key);

static inline bool base_row_has(struct base_row row, struct items_block block)
{
    return block.label >= row.first && block.label - row.first < row.count;
}

struct base_rows_bytes {
    uint64_t untouched; /* charged for the large values whose keys have not been written since the base */
    uint64_t left;      /* about how much of the others is still as in the base, by a sample of their blocks */
};
struct base_rows_bytes base_rows_measure(const struct kv *kv, uint32_t db);

#endif
