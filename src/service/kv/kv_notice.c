/* Notices (kv_notice.h). Nobody can listen yet. */
#include "service/kv/kv_notice.h"

void kv_notify(struct kv *kv, const struct spot *spot, enum kv_event_class class, const char *event)
{
    (void)kv, (void)spot, (void)class, (void)event;
}

void kv_notice_key(struct kv *kv, const struct spot *spot)
{
    (void)kv, (void)spot;
}

void kv_notice_database(struct kv *kv, uint32_t db)
{
    (void)kv, (void)db;
}
