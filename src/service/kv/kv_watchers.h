/* What the service adds to the changes of the store. */
#ifndef LOCKSTEP_SERVICE_KV_WATCHERS_H
#define LOCKSTEP_SERVICE_KV_WATCHERS_H

#include "service/kv/kv_state.h"

/* The store's hook. */
void kv_tell_watchers(struct kv *kv, const struct spot *spot, enum store_change change);

/* All or nothing, for a script or a transaction. One may lie inside another. */
void kv_undo_begin(struct kv *kv);
/* `keep` false: all keys and databases are as they were, but for their versions, and nobody is notified. */
void kv_undo_end(struct kv *kv, bool keep);

#endif
