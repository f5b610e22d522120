/* What the files of the store (kv_store.h) share with each other alone. */
#ifndef LOCKSTEP_SERVICE_KV_STORE_INSIDE_H
#define LOCKSTEP_SERVICE_KV_STORE_INSIDE_H

#include "service/kv/kv_state.h"

/* For undoing, before the store changes: a key as a whole; the deadline, the size and some bytes of a string; a
 * database. */
void kv_undo_note(struct kv *kv, const struct spot *spot);
void kv_undo_note_patch(struct kv *kv, const struct spot *spot, uint64_t offset, uint64_t size);
void kv_undo_note_database(struct kv *kv, uint32_t db);
/* In the place of kv_undo_note: takes over the block of a string that is being deleted. */
void kv_undo_take(struct kv *kv, const struct spot *spot);

/* A stub that is entered nowhere, and is one more user of the value. It has the field for that deadline. NULL: no room.
 */
struct entry *kv_store_stub(struct kv *kv, struct span key, struct cold_value *value, int64_t deadline_ms);

/* Makes a block that was taken over the value of its key again, as kv_store_set would with a copy. */
const char *kv_store_put_back(struct kv *kv, struct spot *spot, struct entry *block, int64_t deadline_ms);

static inline void kv_count_change(struct kv *kv, uint32_t db)
{
    if (db == KV_OWN)
        return;
    kv->figures.changes += !kv->change_counted;
    kv->change_counted = true;
}

#endif
