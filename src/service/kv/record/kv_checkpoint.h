/* Writing and reading the checkpoints of the key-value service, and their layout. */
#ifndef LOCKSTEP_SERVICE_KV_CHECKPOINT_H
#define LOCKSTEP_SERVICE_KV_CHECKPOINT_H

#include "service/kv/record/kv_record.h"
#include "service/kv/store/kv_store_state.h"

struct kv;

/* A checkpoint that is being written (kv_checkpoint.c). */
struct kv_checkpoint {
    bool running;
    bool begun, database_begun; /* the header has been written */
    bool typed;
    bool is_base, is_increment, has_places, range_begun;
    uint64_t index; /* entries of versions up to this belong to it */
    int64_t now_ns, busy_until_ns;
    uint64_t changes; /* of the figures, that it holds */
    struct {
        struct database *database;
        uint64_t count, swapped;
    } parts[KV_ALL_DATABASES];
    uint32_t part, part_count;
    uint32_t tied;                /* entries written whose hash is the position */
    struct kv_record_value value; /* of the last entry, while it is being written. A string's block stays until then */
    struct cold_value *held;      /* that has those bytes, if the entry was a stub */
    struct kv_record_position at;
    struct base_row in_base; /* of that row; no items: it is written whole, and gets no labels */
    uint64_t block_end;      /* the rank behind the block that is being written */
    uint64_t labels_end;     /* behind the last run */
    uint32_t blocks_left;    /* that this call may still pass over */
    struct buffer early;     /* entries of this database that are written out of their turn */
    struct buffer gone;      /* kv_gone.h, as it was at the beginning; written like a string */
};

/* A state that is being read (kv_restore.c). */
struct kv_restore {
    bool running;
    bool failed;
    bool (*take)(struct kv *kv); /* when the bytes that are missing have come; NULL: no more may come */
    uint8_t *to;                 /* NULL: they are passed over */
    uint64_t missing;
    uint8_t head[40];
    enum { RESTORE_WHOLE, RESTORE_INCREMENT, RESTORE_BASE } stage;
    uint32_t part;                     /* the number of the database in the bytes, */
    uint32_t db;                       /* and in the store; KV_ALL_DATABASES: it has been flushed since the base */
    uint64_t counts[KV_ALL_DATABASES]; /* of entries, as an increment has announced them */
    uint64_t count;                    /* of its entries */
    uint64_t entries, items;           /* that are still to come */
    struct entry *entry;               /* being filled */
    int64_t deadline_ms;               /* its deadline */
    struct items row;                  /* its items */
    uint64_t cooled_rank;              /* up to which their leaves have gone cold, if the memory was short */
    struct buffer item;
    struct buffer runs;      /* of its items that are in the base, each a struct base_run */
    size_t runs_done;        /* bytes of them that have been filled */
    uint64_t base_rank;      /* of the base's next item */
    struct items unfinished; /* the entries of an increment that wait for such runs, by database and key */
    /* If set, it gets each whole entry in the place of the store, and frees it. False: the reading fails. */
    bool (*hand_over)(void *context, uint32_t db, struct entry *entry, int64_t deadline_ms);
    void *context;
};

/* --- kv_checkpoint.c and kv_restore.c --- */

void kv_checkpoint_begin(void *self);
bool kv_checkpoint_begin_base(void *self);
void kv_checkpoint_begin_increment(void *self);
uint64_t kv_unchanged_bytes(const void *self);
bool kv_checkpoint_next(void *self, struct buffer *out, size_t bytes);
void kv_checkpoint_end(void *self);
/* Frees what only this member holds, until the heap has room for so many bytes more: garbage first, then the old
 * versions of a checkpoint, which is given up. No row may be in the middle of an edit. */
void kv_make_room(struct kv *kv, uint64_t bytes);

/* Writes a block that it wants now, so the key must then change without fail. False: the block has to be kept. */
bool kv_checkpoint_write_early(struct kv *kv, const struct spot *spot);

void kv_restore_begin(void *self);
bool kv_restore_next(void *self, struct span bytes);
bool kv_restore_end(void *self);
/* Frees what the reading holds, and loads nothing. */
void kv_restore_close(struct kv *kv);

/* kv_slice.c */
struct service_slice kv_slice(void *self, struct service_place from, uint64_t bytes);

/* Layout of a checkpoint. Format 1, written below LEVEL_TYPES: a header, then the strings of database 0. Format 2: a
 * header that counts databases, then these. Entries stand in the order of their hashes, but for some of a base.
 *
 *   header   = u32 magic, u32 format, u64 index, i64 now in ns, u64 count, i64 meter.busy_until_ns
 *   database = u64 number of entries, u64 index of its last SWAPDB, entries
 *   entry    = a record (kv_record.h); in format 1 it is of RECORD_FORM_OF_STRINGS
 *
 * The bytes of a plain checkpoint are a function of the state alone, whatever happened while they were written.
 *
 * Format 3 is an increment (kv_changes.h). It has the header of format 2, and for each database:
 *
 *   changes  = u64 number of entries, with those in the base, u64 index of its last SWAPDB,
 *              u32 its number in the base, u32 bits of a range (0: the base has nothing of it), records, u8 0
 *   record   = u8 1, u32 range in which the base is outdated; or u8 2, entry
 *   run      = u32 CHECKPOINT_RUN, u32 number of items, u64 rank of the first
 *
 * A run may stand among an entry's items. It stands for so many items of the same key's value in
 * the base. An entry's runs ascend, and do not overlap.
 *
 * From LEVEL_WATCH_ABSENT on, the number of format 2 or 3 may have the bit CHECKPOINT_HAS_GONE. Then what is remembered
 * of removed keys (kv_gone.h) follows the header.
 *
 * In format 2, a cold value may have its place instead of its bytes (kv_places.h).
 *
 * The gap and the base follow an increment (contract/service.h). A service that wraps this one may have put u32 magic,
 * u32 size and so many bytes in front of the base's header. */
enum {
    CHECKPOINT_MAGIC = 0x31564b4c, /* "LKV1" */
    CHECKPOINT_FORMAT_STRINGS = 1,
    CHECKPOINT_FORMAT_TYPES = 2,
    CHECKPOINT_FORMAT_INCREMENT = 3,
    CHECKPOINT_HAS_GONE = 1 << 8,
    CHECKPOINT_HEADER_SIZE = 40,
    CHECKPOINT_DATABASE_SIZE = 16,
    CHECKPOINT_CHANGES_SIZE = 24,
    CHECKPOINT_RANGE_SIZE = 4,
    CHECKPOINT_RUN_SIZE = 16,
};
#define CHECKPOINT_RUN UINT32_MAX
enum { CHANGES_END, CHANGES_RANGE, CHANGES_ENTRY };

#endif
