/* The store: keys with their values, versions and deadlines, in databases. */
#ifndef LOCKSTEP_SERVICE_KV_STORE_H
#define LOCKSTEP_SERVICE_KV_STORE_H

#include "base/panic.h"
#include "service/kv/store/kv_store_state.h"

struct kv;

static inline int64_t spot_deadline_ms(const struct spot *spot)
{
    return spot->entry == NULL ? KV_NEVER : entry_deadline_ms(spot->entry);
}

/* --- values. Outside the store, these four functions are the only way to the bytes of a string and to the items of a
 * row, so where a value lies is the store's business alone. What they return is borrowed until the key changes. --- */

static inline struct span entry_string(const struct kv *, const struct entry *entry)
{
    invariant(entry->type == TYPE_STRING, "KV-STORE only a string is read as one");
    return entry_value(entry);
}

/* To be written: those that kv_store_patch allows, or all of a block from kv_store_block. */
static inline uint8_t *entry_string_bytes(struct kv *, struct entry *entry)
{
    return entry_value_bytes(entry);
}

/* Empty for a string. It is defined behind struct kv (kv_state.h). */
static inline struct items entry_items(struct kv *kv, const struct entry *entry);

/* The same to be read only, which counts as no work. Empty for NULL too. */
static inline struct items entry_items_view(const struct kv *, const struct entry *entry)
{
    return (struct items){.root = entry != NULL ? entry_root(entry) : NULL};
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
 * `offset` on, in entry_string_bytes, and no others. */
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

/* --- kv_compact.c --- */

/* Between deliveries: does a bounded piece, if the heap needs it. True: there is more to do. */
bool kv_compact(struct kv *kv);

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

#endif
