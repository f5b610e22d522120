/* The store's part of struct kv (kv_store.h). */
#ifndef LOCKSTEP_SERVICE_KV_STORE_STATE_H
#define LOCKSTEP_SERVICE_KV_STORE_STATE_H

#include "service/kv/kv.h"
#include "service/kv/store/kv_changes.h"
#include "service/kv/store/kv_deadline.h"
#include "service/kv/store/kv_slot_index.h"
#include "service/kv/store/kv_table.h"

/* Behind the clients' databases is one that they cannot reach. What the service must remember beside their keys are
 * values there, and so in checkpoints and digests like any. */
enum { KV_OWN = KV_DATABASES, KV_ALL_DATABASES };

struct database {
    struct table *table;
    struct deadlines deadlines;
    struct items due;    /* hashes with fields that expire, by the key (first deadline, key) */
    struct items queues; /* the hashes of the keys that are queues; no part of the state */
    uint64_t bytes;      /* charged for the entries */
    uint64_t coolable;   /* of those bytes (kv_coolable.h) */
    uint32_t users;      /* the service, a checkpoint, what undoes a flush */
    bool has_copies;     /* it stands in for another, so what leaves it is not gone (kv_gone.h) */
    struct slot_index slots;
    struct changes changes;
    struct items base_rows; /* the large values that the base has of it, by key (kv_base_rows.h) */
    /* While a checkpoint has yet to write some of it (kv_checkpoint.c): */
    bool wanted;
    uint64_t position;      /* entries with lower hashes have been written */
    struct database *saved; /* old versions of entries that changed before the walk reached them; NULL: none */
    struct items uses;      /* the same for entry.use, by key, where only that changed */
    struct database *next;  /* among the garbage */
};

/* The labels of a value's items in the base (kv_base_rows.h). */
struct base_row {
    uint64_t first, count;
};

/* What was changed since kv_store_undo_begin (kv_undo.c). */
enum { UNDO_DEPTH_MAX = 2 };
struct kv_undo {
    bool running;
    struct undo_step *last;
    uint64_t bytes;     /* that the steps hold */
    uint64_t row_bytes; /* of the rows and databases that they share with the store, or have taken from it */
    uint32_t depth;     /* calls of it that are not ended */
    struct undo_step *marks[UNDO_DEPTH_MAX]; /* `last` at each of those calls */
};

/* A pass over all blocks (kv_compact.c). */
struct kv_compaction {
    bool running;
    uint32_t db;
    uint64_t position, rank; /* the hash of the next entry, and where its row goes on */
    uint64_t left_bytes;     /* that were still scattered after the last pass */
};

/* When keys may last have been removed, by their hashes, as indexes of the log. A member that has loaded a checkpoint
 * knows less than others, so this is no part of the replicated state, and only reads may look at it. */
enum { KV_REMOVAL_PLACES = 128 };
struct kv_removals {
    uint64_t any, by_hash[KV_REMOVAL_PLACES];
};

/* Where a key is, or would be. Valid until that key changes by another spot, or its database as a whole. */
struct spot {
    struct span key; /* borrowed */
    uint64_t hash;
    struct entry *block; /* what lies under the key, expired or not; NULL: nothing */
    struct entry *entry; /* the same if it exists by `now`, else NULL */
    uint32_t db;
};

#endif
