/* The store: keys with their values, versions and deadlines, in databases.
 *
 * It calls nothing of the service above it. It reports changes through one hook, and knows nobody who listens
 * (kv_watchers.c does). tests/service_layout_test.py enforces that. */
#ifndef LOCKSTEP_SERVICE_KV_STORE_H
#define LOCKSTEP_SERVICE_KV_STORE_H

#include "base/panic.h"
#include "service/kv/store/kv_store_state.h"

#define KV_ERROR_SIZE "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
#define KV_ERROR_MEMORY "OOM command not allowed when used memory > 'maxmemory'."

struct kv;

enum store_change {
    STORE_EXPIRED, /* the spot's block has outlived its deadline, and goes */
    /* These two are reported only while a bit of WATCHERS_OF_CHANGES is set. */
    STORE_CREATED, /* the key was absent; STORE_CHANGED follows */
    STORE_CHANGED, /* the key has changed, or is about to go */
    /* Of these two, the spot has only its database. */
    STORE_REPLACED, /* other keys stand under that number now */
    STORE_FLUSHED,  /* it was flushed or swapped, even if it was empty */
};

/* All that the store knows of the service around it. */
struct store_hooks {
    void (*changed)(struct kv *kv, const struct spot *spot, enum store_change change);
    /* May data of `data_bytes` grow by `growth`, while the change holds `scratch` bytes more for a moment? */
    bool (*allows)(struct kv *kv, uint64_t data_bytes, uint64_t growth, uint64_t scratch);
    /* Frees what only this member holds, until the heap has room for so many bytes more. */
    void (*make_room)(struct kv *kv, uint64_t bytes);
    /* Offers an old version to the running checkpoint at once. False: the store has to keep it (kv_snapshot.h). */
    bool (*write_early)(struct kv *kv, const struct spot *spot);
};

static inline int64_t spot_deadline_ms(const struct spot *spot)
{
    return spot->entry == NULL ? KV_NEVER : entry_deadline_ms(spot->entry);
}

/* --- values. Outside the store, these four functions are the only way to the bytes of a string and to the items of a
 * row, so where a value lies is the store's business alone. What they return is borrowed until the key changes. --- */

struct span kv_store_fetch(const struct kv *kv, const struct entry *stub);

/* It may wait for the disk. */
static inline struct span entry_string(const struct kv *kv, const struct entry *entry)
{
    invariant(entry->type == TYPE_STRING, "KV-STORE only a string is read as one");
    return entry_is_stub(entry) ? kv_store_fetch(kv, entry) : entry_value(entry);
}

/* To be written: those that kv_store_resize allows, or all of a block from kv_store_block. */
static inline uint8_t *entry_string_bytes(struct kv *, struct entry *entry)
{
    invariant(!entry_is_stub(entry), "KV-STORE a cold value is never written to");
    return entry_value_bytes(entry);
}

/* The row of a value, to be read only, which counts as no work. Empty for a string, and for NULL.
 *
 * The fourth function, entry_items, gives the row to be written. It needs struct kv, and so stands in kv_state.h.
 */
static inline struct items entry_items_view(const struct kv *, const struct entry *entry)
{
    return (struct items){.root = entry != NULL ? entry_root(entry) : NULL};
}

/* --- kv_store.c: entries and everything that goes with them. A change gives its key the present index as version.
 * Texts are errors, and then nothing has changed; NULL is success. The data may grow up to `bytes_max`, if the hook
 * allows it; with UINT64_MAX nobody is asked. --- */

struct spot kv_store_find(const struct kv *kv, uint32_t db, struct span key);

/* Index of the last modification of a key, 0 when it is absent. */
uint64_t kv_store_version(const struct kv *kv, uint32_t db, struct span key);

/* Makes the key a string, whatever it was, with that deadline (KV_NEVER: none). */
const char *kv_store_set(struct kv *kv, struct spot *spot, struct span value, int64_t deadline_ms, uint64_t bytes_max);

/* Makes a string, or an absent key, `value_size` long, padded with zeros. The caller may then write `size` bytes from
 * `offset` on, in entry_string_bytes, and no others. */
const char *kv_store_resize(struct kv *kv, struct spot *spot, uint64_t value_size, uint64_t offset, uint64_t size,
                            uint64_t bytes_max);

/* Makes the key hold what another entry does, of any type. O(1) but for strings that are no stubs. */
const char *kv_store_assign(struct kv *kv, struct spot *spot, const struct entry *source, int64_t deadline_ms,
                            uint64_t bytes_max);

/* Would a deletion of this entry hand its block to the undoing, which then needs no copy? That holds unless a
 * checkpoint wants the block too. */
bool kv_store_hands_over(const struct kv *kv, const struct entry *entry);

/* Changes the deadline of an existing key, to one after `now`. */
const char *kv_store_set_deadline(struct kv *kv, struct spot *spot, int64_t deadline_ms, uint64_t bytes_max);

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
uint64_t kv_store_charge(struct kv *kv, const struct entry *entry);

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

/* --- kv_detached.c: a value with its deadline, in an entry without a key that is entered nowhere. entry_free ends it.
 * NULL: no room. --- */

struct entry *kv_detached_string(struct kv *kv, struct span string, int64_t deadline_ms);
struct entry *kv_detached_copy(struct kv *kv, const struct entry *source);

/* --- kv_compact.c --- */

/* Between deliveries: does a bounded piece, if the heap needs it. True: there is more to do. */
bool kv_compact(struct kv *kv);

/* --- kv_cool.c: the same for values that are to leave the memory, or their places. It needs a door. --- */

bool kv_cool(struct kv *kv);
/* When the service is created. */
void kv_cool_init(struct kv *kv);
/* A stub for a value of a checkpoint (cold_claim), like a block of kv_store_block. NULL: the loading fails. */
struct entry *kv_store_claim(struct kv *kv, struct span key, struct cold_value claimed, int64_t deadline_ms);

/* --- kv_undo.c: all or nothing. Commands use kv_undo_begin and kv_undo_end (kv_watchers.h). --- */

typedef struct spot store_finder(struct kv *kv, uint32_t db, struct span key);
void kv_store_undo_begin(struct kv *kv);
/* `keep` false: the changes are taken back, each at the spot that `find` gives. */
void kv_store_undo_end(struct kv *kv, bool keep, store_finder *find);

#endif
