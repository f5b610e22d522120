/* The keys of a database by their slots.
 *
 * The answers are the table's entries of a slot, in the table's order, so they are the same at every member. An index
 * only makes them fast, and is no part of the replicated state. Each member builds it in pieces, if its state has a
 * range of slots or somebody has called kv_slots_build_some. Entries that it lacks, as after a restart or with a full
 * heap, are found by walking the table. store/kv_slot_marks.h describes the index. */
#ifndef LOCKSTEP_SERVICE_KV_SHARD_KV_SLOTS_H
#define LOCKSTEP_SERVICE_KV_SHARD_KV_SLOTS_H

#include "service/kv/store/kv_slot_index.h"

struct kv;

/* Between deliveries: indexes a bounded piece of the keys. True: the index is complete, or there is no memory for it.
 */
bool kv_slots_build_some(struct kv *kv);

/* Looks up a few hundred entries at most, whatever the range. */
struct slot_figures kv_slots_count(const struct kv *kv, uint32_t db, uint32_t first_slot, uint32_t end_slot);

/* A place among the entries of a slot. It is valid while the database does not change, and its index is not built. */
struct slot_cursor {
    const struct slot_index *index;
    const struct table *table;
    uint32_t slot;
    uint64_t hash;                /* entries with lower hashes are passed over */
    const struct slot_cell *leaf; /* NULL: the rest is beyond the index */
    uint64_t rank, leaf_end;      /* of the leaf's next mark; the lowest mark beyond the leaf */
    struct table_cursor place;
};

/* Sets the cursor before the first entry of that slot whose kv_table_hash is at least `hash`. */
void kv_slots_seek(const struct kv *kv, uint32_t db, uint32_t slot, uint64_t hash, struct slot_cursor *out);
/* NULL at the end of the slot. */
struct entry *kv_slots_next(struct slot_cursor *cursor);

#endif
