/* DUMP and RESTORE, for files in RDB, and for values that travel between groups below LEVEL_RECORDS. */
#ifndef LOCKSTEP_SERVICE_KV_DUMP_H
#define LOCKSTEP_SERVICE_KV_DUMP_H

#include "service/kv/dump/rdb.h"
#include "service/kv/call/kv_call.h"

/* As rdb_open_payload, but only for the versions that the group's level allows. */
bool kv_dump_open(const struct kv *kv, struct span payload, struct rdb_reader *out);
/* Nothing for a key that is absent. False: there is no room. */
bool kv_dump_append(struct kv *kv, const struct spot *spot, struct buffer *out);
/* In the place of whatever the key holds. NULL, or the error. */
const char *kv_dump_restore(struct kv_call *call, struct span key, struct span payload, int64_t deadline_ms);

#endif
