/* Inside of the key-value service: its state, and the store of entries. Commands see it through kv_call.h and
 * kv_value.h.
 *
 * Time. `now` is the time of the last delivered update or tick; it alone decides what exists. A key whose deadline is
 * not after `now` is absent, whether its block has been reclaimed yet or not. */
#ifndef LOCKSTEP_SERVICE_KV_STATE_H
#define LOCKSTEP_SERVICE_KV_STATE_H

#include "base/hash.h"
#include "base/time.h"
#include "contract/service.h"
#include "service/kv/store/items.h"
#include "service/kv/kv.h"
#include "service/kv/store/kv_changes.h"
#include "service/kv/store/kv_deadline.h"
#include "service/kv/store/kv_entry.h"
#include "service/kv/store/kv_gone.h"
#include "service/kv/kv_lead.h"
#include "service/kv/kv_setting.h"
#include "service/kv/store/kv_table.h"
#include "service/kv/script/script_audit.h"
#include "service/kv/shard/kv_shard_state.h"
#include "service/kv/shard/kv_slots.h"
#include "service/kv/tx/tx_state.h"

/* Behind the clients' databases is one that they cannot reach. What the service must remember beside their keys are
 * values there, and so in checkpoints and digests like any. */
enum { KV_OWN = KV_DATABASES, KV_ALL_DATABASES };

struct database {
    struct table *table;
    struct deadlines deadlines;
    struct items due;    /* hashes with fields that expire, by the key (first deadline, key) */
    struct items queues; /* the hashes of the keys that are queues; no part of the state */
    uint64_t bytes;      /* charged for the entries */
    uint32_t users;      /* the service, a checkpoint, what undoes a flush */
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

/* A checkpoint that is being written (kv_checkpoint.c). */
struct kv_checkpoint {
    bool running;
    bool begun, database_begun; /* the header has been written */
    bool typed;
    bool is_base, is_increment, range_begun;
    uint64_t index; /* entries of versions up to this belong to it */
    int64_t now_ns, busy_until_ns;
    uint64_t changes; /* of the figures, that it holds */
    struct {
        struct database *database;
        uint64_t count, swapped;
    } parts[KV_ALL_DATABASES];
    uint32_t part, part_count;
    uint32_t tied;    /* entries written whose hash is the position */
    struct items row; /* of the last entry, while it is being written */
    uint64_t rank;
    struct base_row in_base; /* of that row; no items: it is written whole, and gets no labels */
    uint64_t block_end;      /* the rank behind the block that is being written */
    uint64_t labels_end;     /* behind the last run */
    uint32_t blocks_left;    /* that this call may still pass over */
    struct buffer early;     /* entries of this database that are written out of their turn */
    struct span string;      /* what is left to write of the last entry's value; its block stays until then */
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
    struct buffer item;
    struct buffer runs;      /* of its items that are in the base, each a struct base_run */
    size_t runs_done;        /* bytes of them that have been filled */
    uint64_t base_rank;      /* of the base's next item */
    struct items unfinished; /* the entries of an increment that wait for such runs, by database and key */
    /* If set, it gets each whole entry in the place of the store, and frees it. False: the reading fails. */
    bool (*hand_over)(void *context, uint32_t db, struct entry *entry, int64_t deadline_ms);
    void *context;
};

/* What was changed since kv_undo_begin (kv_undo.c). */
struct kv_undo {
    bool running;
    struct undo_step *last;
    uint64_t bytes;     /* that the steps hold */
    uint64_t row_bytes; /* of the rows and databases that they share with the store, or have taken from it */
    uint32_t depth;     /* calls of kv_undo_begin that are not ended */
    struct undo_mark {
        struct undo_step *last;
        size_t notices_size;
        uint64_t audit_digest;
    } marks[2];
};

/* A pass over all blocks (kv_compact.c). */
struct kv_compaction {
    bool running;
    uint32_t db;
    uint64_t position, rank; /* the hash of the next entry, and where its row goes on */
    uint64_t left_bytes;     /* that were still scattered after the last pass */
};

/* Why a command was stopped (kv_meter.h). */
enum meter_end {
    METER_GOES_ON,
    METER_FAILED,       /* for good; `error` says why */
    METER_LACKS_MEMORY, /* the bound would have to be `needed_bytes` */
    METER_LACKS_TIME,   /* the group has done too much work just now */
};

struct kv_meter {
    int64_t busy_until_ns;      /* replicated: the agreed time at which the work done so far is paid for */
    int64_t read_busy_until_ns; /* the same for this member's reads */
    /* While a delivered command runs: */
    bool running;
    bool on_trial;    /* the group is busy, so the command is only tried with a small budget */
    bool in_script;   /* the innermost command was called by one */
    bool may_cut;     /* a command may be stopped half-way for its work */
    bool over_budget; /* it has used a whole budget in vain */
    enum meter_end end;
    uint64_t work_max, needed_bytes;
    uint64_t bytes_before; /* of the data */
    /* Of the innermost command: */
    uint64_t bytes_max, data_bytes, made_before;
    char error[192];
};

/* What is at hand of the waiters, which are rows of the own database (wait/kv_waiter.h). */
struct kv_waiting {
    uint64_t count;
    int64_t due_ns;     /* the first deadline or retry, or SERVICE_NO_TICK */
    struct items lines; /* borrowed */
    /* Within a delivery: */
    struct items stirred, marked; /* keys to be served: as they changed, and ascending */
    uint32_t stirred_databases;   /* a bit for each */
    bool serving;                 /* the command that runs is a waiter's */
    int64_t retry_ns;             /* when that waiter wants to be executed again; 0: at no certain time */
    uint64_t work_before;         /* of the pool, when the serving of waiters began */
    bool quiet;                   /* changes stir nothing */
    uint64_t stopped_index;       /* of the last command in which a line stood still at a waiter that may be gone */
};

/* The answer that is being made (kv_answer.h). */
struct kv_answer {
    size_t begin;       /* its position in the reply buffer */
    size_t gap_at, gap; /* where the bytes that were only counted belong, and how many they are */
    size_t needed;      /* its size, if the command was refused because that is over its room; else 0 */
    bool awaited;       /* its client gets it from this member */
    /* Of the present delivery: */
    bool rooms_count;  /* the group has agreed on LEVEL_BOUNDS */
    size_t bytes_left; /* that this node still has memory to build */
};

/* What notices are made of the present delivery (kv_notice.h). */
struct kv_telling {
    uint8_t wanted; /* enum notices_wanted */
    bool missed;    /* one found no room */
    enum { BEFORE_COMMAND, IN_COMMAND, AFTER_COMMAND } phase;
    /* The command that runs: */
    bool tracked, reading, scripted, wraps;
};

/* When keys may last have been removed, by their hashes, as indexes of the log. A member that has loaded a checkpoint
 * knows less than others, so this is no part of the replicated state, and only reads may look at it. */
enum { KV_REMOVAL_PLACES = 128 };
struct kv_removals {
    uint64_t any, by_hash[KV_REMOVAL_PLACES];
};

/* The keys that the next commands are likely to use (kv_foresee.c). */
enum { KV_FORESEEN_KEYS_MAX = 2 * SERVICE_FORESEEN };
struct kv_foreseen {
    uint32_t db, count;
    uint32_t slots, entries; /* of so many keys they have been fetched */
    uint32_t step;           /* so many more are fetched with each command */
    bool writes;
    uint64_t hashes[KV_FORESEEN_KEYS_MAX];
};

struct kv {
    struct heap *heap;
    const struct group_spec *spec; /* borrowed */
    struct segment *vacancy;       /* kv_table.h */
    const struct directory *directory; /* borrowed; NULL but in `default` and in shards */
    struct item_pool pool;
    struct database *databases[KV_ALL_DATABASES];
    uint64_t swapped[KV_ALL_DATABASES]; /* index of the last SWAPDB, which changed all its keys */
    uint32_t timed;                     /* a bit for each database that may have deadlines */
    bool typed;                         /* the group had agreed on LEVEL_TYPES at the last update */
    uint32_t level;                     /* of the group at the present delivery; 0 stands for the newest */
    uint64_t index;                     /* of the last update */
    int64_t now_ns;                     /* its agreed time */
    int64_t now_ms;                     /* the same in whole milliseconds */
    uint64_t bytes;                     /* charged for the entries */
    uint64_t option_bytes_max;          /* what this member's specification allows for data that nobody admitted, */
    uint64_t bytes_max;                 /* and what the group does (kv_bound.c) */
    uint64_t admitted_max;              /* for what was admitted; a function of the specification */
    uint64_t command_max;               /* bytes of a command that the group takes */
    uint64_t answer_max;                /* bytes, of one delivery; the same */
    int64_t settings[KV_SETTING_COUNT]; /* as they stand in the own database */
    bool has_peer_secret;               /* the same */
    struct database *garbage;           /* without users, freed piece by piece */
    struct kv_checkpoint checkpoint;
    struct kv_restore restore;
    struct kv_undo undo;
    struct kv_meter meter;
    struct service_memory memory; /* kv_bound.h */
    struct kv_waiting waiting;
    struct kv_tx tx;
    struct kv_shard shard;
    struct kv_gone gone;
    struct kv_lead lead;
    struct outflow *outflow; /* NULL, except at the leader of a giver (transfer/transfer_outflow.h) */
    int64_t lease_due_ns;    /* when the first lease is due (lock/kv_lease.h), or SERVICE_NO_TICK */

    /* No part of the state: digest and checkpoints leave them out. */
    struct service_figures figures;
    struct kv_compaction compaction;
    uint64_t labels; /* that bases have used (kv_base_rows.h) */
    enum { SLOTS_NOT_INDEXED, SLOTS_BEING_INDEXED, SLOTS_INDEXED } slot_indexing;
    bool change_counted;     /* of the present command */
    bool script_began;       /* since ONCE has reset it */
    struct buffer read_keys; /* since the last report, as arguments (kv_evict.h) */
    uint32_t read_count;
    bool asked_here;                   /* the present delivery counts for them */
    const struct service_log *log;     /* of the present delivery */
    const struct service_tally *tally; /* of the present delivery */
    const struct voice *voice;         /* of the present delivery */
    struct buffer notices;             /* of the present delivery (kv_notice.h) */
    struct kv_telling telling;
    struct kv_answer answer;
    struct script_audit audit;
    struct kv_removals removals;
    struct kv_foreseen foreseen;
};

/* What the data count for against a node's limit. */
static inline uint64_t kv_bytes(const struct kv *kv)
{
    return kv->bytes > kv->tx.shared_bytes ? kv->bytes - kv->tx.shared_bytes : 0;
}

/* Where a key is, or would be. Valid until that key changes by another spot, or its database as a whole. */
struct spot {
    struct span key; /* borrowed */
    uint64_t hash;
    struct entry *block; /* what lies under the key, expired or not; NULL: nothing */
    struct entry *entry; /* the same if it exists by `now`, else NULL */
    uint32_t db;
};

static inline int64_t spot_deadline_ms(const struct spot *spot)
{
    return spot->entry == NULL ? KV_NEVER : entry_deadline_ms(spot->entry);
}

/* Borrowed; empty for a string. */
static inline struct items entry_items(struct kv *kv, const struct entry *entry)
{
    return (struct items){&kv->pool, entry_root(entry)};
}

/* --- kv_store.c: entries and everything that goes with them. A change gives its key the present index as version.
 * Texts are errors, and then nothing has changed; NULL is success. --- */

struct kv_call;

struct spot kv_store_find(const struct kv *kv, uint32_t db, struct span key);

/* Index of the last modification of a key, 0 when it is absent. */
uint64_t kv_store_version(const struct kv *kv, uint32_t db, struct span key);

/* Makes the key a string, whatever it was, with that deadline (KV_NEVER: none). */
const char *kv_store_put(struct kv_call *call, struct spot *spot, struct span value, int64_t deadline_ms);

/* Makes a string, or an absent key, `value_size` long, padded with zeros. The caller may then write `size` bytes from
 * `offset` on, in entry_value_bytes(spot->entry), and no others. */
const char *kv_store_patch(struct kv_call *call, struct spot *spot, uint64_t value_size, uint64_t offset,
                           uint64_t size);

/* Makes the key hold what another entry does, of any type. O(1) but for strings. */
const char *kv_store_copy(struct kv_call *call, struct spot *spot, const struct entry *source, int64_t deadline_ms);

/* Would a deletion of this entry hand its block to the undoing, which then needs no copy? That holds unless a
 * checkpoint wants the block too. */
bool kv_store_hands_over(const struct kv *kv, const struct entry *entry);
/* Makes such a block the value of its key again, as kv_store_put would with a copy. */
const char *kv_store_put_back(struct kv *kv, struct spot *spot, struct entry *block, int64_t deadline_ms);

/* Changes the deadline of an existing key, to one after `now`. */
const char *kv_store_expire(struct kv_call *call, struct spot *spot, int64_t deadline_ms);

/* Deletes what lies under a spot, if anything. Fails only when an old version cannot be kept for the checkpoint. */
const char *kv_store_drop(struct kv *kv, struct spot *spot);

/* For kv_value.c. `take` hands out the row of an existing key, to be changed; `give` makes the key, whatever it was,
 * hold a row, which it takes over. */
struct items kv_store_take_row(struct kv *kv, struct spot *spot);
void kv_store_give_row(struct kv *kv, struct spot *spot, struct items row, enum kv_type type, enum kv_encoding encoding,
                       int64_t deadline_ms);
/* The entry was changed where it lies, which neither a checkpoint nor the undoing of a script must mind. */
void kv_store_changed(struct kv *kv, const struct spot *spot);

/* A block that is entered nowhere: a string without deadline, whose key and value the caller fills. NULL: no room. */
struct entry *kv_store_block(struct kv *kv, size_t key_size, size_t value_size, int64_t deadline_ms);
/* Such a block, of another type, takes over its row; it may move. */
struct entry *kv_store_block_with_row(struct kv *kv, uint32_t db, struct entry *entry, struct items row);
/* Enters such a block as it is. False: its key is there already, or there is no room. */
bool kv_store_enter(struct kv *kv, uint32_t db, struct entry *entry, int64_t deadline_ms);

/* What an entry counts for. */
uint64_t kv_store_charge_in(struct item_pool *pool, const struct entry *entry);
static inline uint64_t kv_store_charge(struct kv *kv, const struct entry *entry)
{
    return kv_store_charge_in(&kv->pool, entry);
}

/* True when the heap has room for so many bytes more, so that what follows will not fail half-way. */
bool kv_store_has_room(struct kv *kv, uint64_t bytes);

/* --- kv_database.c: databases as wholes, at a cost that does not depend on their size --- */

/* An empty one with one user. NULL when the heap is full. */
struct database *kv_database_create(struct kv *kv);
void kv_database_release(struct kv *kv, struct database *database);
/* Puts a database, whose user the service becomes, in the place of another. */
void kv_database_replace(struct kv *kv, uint32_t db, struct database *database);
/* False when the heap is full. */
bool kv_database_flush(struct kv *kv, uint32_t db);
void kv_database_swap(struct kv *kv, uint32_t one, uint32_t other);
/* Frees about so many bytes of what has no user. */
void kv_collect(struct kv *kv, uint64_t bytes);

/* --- kv_compact.c --- */

/* Between deliveries: does a bounded piece, if the heap needs it. True: there is more to do. */
bool kv_compact(struct kv *kv);

/* --- kv_foresee.c --- */

void kv_foresee(const void *self, struct span commands);
void kv_fetch_foreseen(struct kv *kv, uint32_t more);

/* Before each command. */
static inline void kv_foresee_step(struct kv *kv)
{
    if (kv->foreseen.entries < kv->foreseen.count)
        kv_fetch_foreseen(kv, kv->foreseen.step);
}

/* --- kv_slice.c --- */

struct service_slice kv_slice(void *self, struct service_place from, uint64_t bytes);

/* --- kv_reclaim.c --- */

/* Deletes some keys and fields that have expired, a bounded number. */
void kv_reclaim(struct kv *kv);
/* When the next one does; KV_NEVER: none. */
int64_t kv_reclaim_due_ms(const struct kv *kv);

/* --- script/kv_script.c --- */

uint64_t kv_script_count(const struct kv *kv);

/* --- kv_undo.c: all or nothing, for a script or a transaction. One may lie inside another. --- */

void kv_undo_begin(struct kv *kv);
/* `keep` false: all keys and databases are as they were, but for their versions, and nobody is notified. */
void kv_undo_end(struct kv *kv, bool keep);

/* For the store, before it changes: a key as a whole; the deadline, the size and some bytes of a string; a database. */
void kv_undo_note(struct kv *kv, const struct spot *spot);
void kv_undo_note_patch(struct kv *kv, const struct spot *spot, uint64_t offset, uint64_t size);
void kv_undo_note_database(struct kv *kv, uint32_t db);
/* In the place of kv_undo_note: takes over the block of a string that is being deleted. */
void kv_undo_take(struct kv *kv, const struct spot *spot);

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

/* True when the block of a spot must be kept as it is for the running checkpoint. */
static inline bool checkpoint_wants(const struct kv *kv, const struct spot *spot)
{
    const struct database *database = kv->databases[spot->db];
    return database->wanted && spot->block->version <= kv->checkpoint.index && spot->hash >= database->position;
}

/* Writes such a block now, so the key must then change without fail. False: the block has to be kept. */
bool kv_checkpoint_write_early(struct kv *kv, const struct spot *spot);
/* Takes that block, which leaves the store, into the checkpoint. False when the heap is full. */
bool kv_checkpoint_keep(struct kv *kv, const struct spot *spot);

/* True when a change of that key would be the first since the base of increments, or may be. */
static inline bool checkpoint_tracks(const struct kv *kv, const struct spot *spot)
{
    const struct changes *changes = &kv->databases[spot->db]->changes;
    return changes->pages != NULL && (spot->block == NULL || spot->block->version <= changes->index);
}

/* Such a key is about to change, which outdates so many bytes of the base. */
void kv_checkpoint_mark(struct kv *kv, const struct spot *spot, uint64_t bytes);

/* Sets entry.use of an existing key, which is no new version. */
void kv_checkpoint_set_use(struct kv *kv, const struct spot *spot, uint32_t use);

void kv_restore_begin(void *self);
bool kv_restore_next(void *self, struct span bytes);
bool kv_restore_end(void *self);
/* Frees what the reading holds, and loads nothing. */
void kv_restore_close(struct kv *kv);

/* Layout of a checkpoint. Format 1, written below LEVEL_TYPES: a header, then the strings of database 0. Format 2: a
 * header that counts databases, then these. Entries stand in the order of their hashes, but for some of a base.
 *
 *   header   = u32 magic, u32 format, u64 index, i64 now in ns, u64 count, i64 meter.busy_until_ns
 *   database = u64 number of entries, u64 index of its last SWAPDB, entries
 *   entry    = u32 key size, u32 value size, u64 version, i64 deadline in ms (KV_NEVER: none),
 *              in format 2: u32 use, u8 type, u8 encoding; key, value
 *   item     = u32 key size, u32 value size, key, value
 *
 * The value of what is no string is a u64: so many items follow. What they mean stands in each type's header, and is
 * part of the format. The bytes of a plain checkpoint are a function of the state alone, whatever happened while they
 * were written.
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
    CHECKPOINT_STRING_SIZE = 24,
    CHECKPOINT_ENTRY_SIZE = 30,
    CHECKPOINT_ITEM_SIZE = 8,
    CHECKPOINT_CHANGES_SIZE = 24,
    CHECKPOINT_RANGE_SIZE = 4,
    CHECKPOINT_RUN_SIZE = 16,
};
#define CHECKPOINT_RUN UINT32_MAX
enum { CHANGES_END, CHANGES_RANGE, CHANGES_ENTRY };

#endif
