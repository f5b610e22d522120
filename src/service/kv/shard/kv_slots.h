/* The keys of a database by their slots.
 *
 * The answers are the table's entries of a slot, in the table's order, so they are the same at every member. An index
 * only makes them fast, and is no part of the replicated state. Each member builds it in pieces, if its state has a
 * range of slots or somebody has called kv_slots_build_some. Entries that it lacks, as after a restart or with a full
 * heap, are found by walking the table. kv_slots.c describes the index. */
#ifndef LOCKSTEP_SERVICE_KV_SHARD_KV_SLOTS_H
#define LOCKSTEP_SERVICE_KV_SHARD_KV_SLOTS_H

#include "service/kv/store/kv_table.h"

struct kv;

/* Between deliveries: indexes a bounded piece of the keys. True: the index is complete, or there is no memory for it.
 */
bool kv_slots_build_some(struct kv *kv);

/* Of stored entries, expired or not. The bytes are counted as in database.bytes. */
struct slot_figures {
    uint64_t keys, expiring, bytes;
};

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

/* ---- for the store ---- */

struct slot_cell {
    uint64_t keys : 63, is_branch : 1;
    uint64_t expiring, bytes;
    void *below; /* a branch's cells, or a leaf's marks */
};

/* Zeros are an index that has nothing. */
struct slot_index {
    uint64_t end; /* it has the entries whose hashes, without their low bits, are below this */
    struct slot_cell root;
};

enum { SLOT_INDEX_LOW_BITS = 30 };

/* The next three functions are called only for a key of which this is true. */
static inline bool slot_index_covers(const struct slot_index *index, uint64_t hash)
{
    return hash >> SLOT_INDEX_LOW_BITS < index->end;
}

/* Before the key enters the table. It counts without bytes and deadline at first. False: the heap is full, and the
 * index has been given up. */
bool slot_index_add(struct slot_index *index, const struct table *table, struct span key, uint64_t hash);
void slot_index_remove(struct slot_index *index, struct heap *heap, struct span key, uint64_t hash);
/* The differences wrap around. */
void slot_index_charge(struct slot_index *index, struct span key, uint64_t hash, uint64_t expiring, uint64_t bytes);

/* Frees about `*bytes`, and subtracts them. True: all is gone. Until then nothing else may be called. */
bool slot_index_free_some(struct slot_index *index, struct heap *heap, uint64_t *bytes);

#endif
