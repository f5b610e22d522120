/* The records of ONCE (kv_once.h), for when their keys get another owner. */
#ifndef LOCKSTEP_SERVICE_KV_ONCE_KV_ONCE_MOVE_H
#define LOCKSTEP_SERVICE_KV_ONCE_KV_ONCE_MOVE_H

#include "service/kv/kv_state.h"
#include "service/kv/once/kv_once.h"

/* The encoding of a record that names the key by which its command was routed. */
#define ONCE_ROUTED ENCODING_INDEXED

enum { ONCE_NAME_SIZE_MAX = sizeof ONCE_RECORD_PREFIX - 1 + 8 + ONCE_TOKEN_SIZE_MAX };

/* False: that entry of the own database is no record. Otherwise it gives the slot of the record's key, or SLOT_COUNT if
 * it names none, and as much of the key as decides which prefix claims it. */
bool once_record_route(struct kv *kv, const struct entry *entry, uint32_t *slot, struct span *key);
/* Does a record that has not expired name a key with that prefix? It looks at all records. */
bool once_has_prefix(struct kv *kv, struct span prefix);
/* The name under which another shard's record is to be stored here. It is empty if that is no record. */
struct span once_record_place(struct kv *kv, struct span name, const struct items *row, enum kv_encoding encoding,
                              uint8_t out[ONCE_NAME_SIZE_MAX]);

#endif
