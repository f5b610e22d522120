/* What the service tells beside answers (contract/notice.h). Notices gather in kv.notices until the delivery is over,
 * so that those of a script that is undone are never heard. Nothing is told of the service's own database. */
#ifndef LOCKSTEP_SERVICE_KV_NOTICE_H
#define LOCKSTEP_SERVICE_KV_NOTICE_H

#include "service/kv/kv_state.h"
#include "service/kv/call/notice_flags.h"

/* Makes one, wanted or not. */
void kv_notice(struct kv *kv, enum notice_kind kind, unsigned flags, struct span first, struct span second);

/* The same for a whole command, with flags of notice_flags.h. */
void kv_notice_command(struct kv *kv, struct span command, unsigned flags);

/* Runs the function of a command, and tells of it. For when anything is wanted. */
void kv_notice_execute(struct kv_call *call, void (*function)(struct kv_call *call));
/* A command has looked a key up. For when keys are wanted. */
void kv_notice_found(struct kv *kv, struct spot spot);
/* For when keys are wanted: one has changed or is about to go, or a database was flushed or swapped. */
void kv_notice_change(struct kv *kv, const struct spot *spot);
void kv_notice_database(struct kv *kv, uint32_t db);

/* The keys of those slots go to another shard, whose notices a node may have heard before this one's last answers. This
 * is a NOTICE_FLUSHED whose first argument has the first and the end slot, a u16 each. */
void kv_notice_slots(struct kv *kv, uint32_t first_slot, uint32_t end_slot);

/* The rare halves of the functions below. */
void kv_notices_forget(struct kv *kv);
void kv_notice_event(struct kv *kv, const struct spot *spot, const char *event);

static inline void kv_notices_begin(struct kv *kv, const struct service_out *out)
{
    kv->telling = (struct kv_telling){.wanted = out->notices_wanted};
    kv_set_watcher(kv, WATCHER_NOTICES, out->notices_wanted != 0);
    if (kv->notices.size > 0)
        kv_notices_forget(kv);
}

static inline void kv_notices_end(const struct kv *kv, struct service_out *out)
{
    out->notices = (struct notices){buffer_span(&kv->notices), kv->telling.missed};
}

/* A keyspace notification, if the setting asks for its class. "new" and "expired" are sent by kv_watchers.c. */
static inline void kv_notify(struct kv *kv, const struct spot *spot, enum kv_event_class class, const char *event)
{
    if ((kv->settings[KV_EVENTS] & class) != 0)
        kv_notice_event(kv, spot, event);
}

#endif
