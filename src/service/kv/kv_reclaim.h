/* Deleting what has expired. */
#ifndef LOCKSTEP_SERVICE_KV_RECLAIM_H
#define LOCKSTEP_SERVICE_KV_RECLAIM_H

#include "service/kv/kv_state.h"

/* Deletes some keys and fields that have expired, a bounded number. */
void kv_reclaim(struct kv *kv);
/* When the next one does; KV_NEVER: none. */
int64_t kv_reclaim_due_ms(const struct kv *kv);

#endif
