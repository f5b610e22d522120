/* What the service tells of its keys beside answers. Notices gather in kv.notices until the delivery is over, so that
 * those of a script that is undone are never heard. */
#ifndef LOCKSTEP_SERVICE_KV_NOTICE_H
#define LOCKSTEP_SERVICE_KV_NOTICE_H

#include "service/kv/kv_state.h"

/* A keyspace notification, if the setting asks for its class. The store sends "new" and "expired" by itself. */
void kv_notify(struct kv *kv, const struct spot *spot, enum kv_event_class class, const char *event);

/* From the store: a key has changed or gone; a database was flushed or swapped. */
void kv_notice_key(struct kv *kv, const struct spot *spot);
void kv_notice_database(struct kv *kv, uint32_t db);

#endif
