/* The index of the keys of a database by their slots. The store keeps it up to date, as far as it has been built.
 * shard/kv_slots.h builds and asks it, and kv_slot_marks.h describes it. */
#ifndef LOCKSTEP_SERVICE_KV_SLOT_INDEX_H
#define LOCKSTEP_SERVICE_KV_SLOT_INDEX_H

#include "service/kv/store/kv_table.h"

/* Of stored entries, expired or not. The bytes are counted as in database.bytes. */
struct slot_figures {
    uint64_t keys, expiring, bytes;
};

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
