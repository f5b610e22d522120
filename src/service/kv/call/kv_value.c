/* Values that are rows of items (kv_value.h). */
#include "service/kv/call/kv_value.h"

#include "base/panic.h"
#include "service/kv/store/kv_snapshot.h"

static const enum kv_event_class CLASS_OF_TYPE[TYPE_COUNT] = {
    [TYPE_LIST] = NOTIFY_LIST, [TYPE_SET] = NOTIFY_SET,       [TYPE_ZSET] = NOTIFY_ZSET,
    [TYPE_HASH] = NOTIFY_HASH, [TYPE_STREAM] = NOTIFY_STREAM, [TYPE_QUEUE] = NOTIFY_MODULE,
};

struct kv_value kv_value_at(struct kv *kv, const struct spot *spot, enum kv_type type)
{
    struct kv_value value = {.kv = kv, .spot = *spot, .items.pool = &kv->pool, .type = type};
    if (spot->entry != NULL) {
        value.items = entry_items(kv, spot->entry);
        value.encoding = (enum kv_encoding)spot->entry->encoding;
    }
    return value;
}

bool kv_value_find(struct kv_call *call, struct span key, enum kv_type type, struct kv_value *out)
{
    struct spot spot = kv_call_find(call, key);
    *out = kv_value_at(call->kv, &spot, type);
    return kv_call_holds(call, &spot, type);
}

bool kv_value_look(struct kv_call *call, struct span key, enum kv_type type, struct kv_value *out)
{
    bool suits = kv_value_find(call, key, type, out);
    kv_call_looked(call, &out->spot);
    return suits;
}

struct kv_value kv_value_own(struct kv *kv, const char *name)
{
    struct spot spot = kv_store_find(kv, KV_OWN, span_string(name));
    return kv_value_at(kv, &spot, TYPE_LIST);
}

struct items *kv_value_edit(struct kv_value *value)
{
    if (!value->edited && value->spot.entry != NULL)
        value->items = kv_store_take_row(value->kv, &value->spot);
    value->edited = true;
    return &value->items;
}

void kv_value_assign(struct kv_value *value, uint64_t rank, struct span bytes)
{
    const struct entry *entry = value->spot.entry;
    struct item_pool *pool = &value->kv->pool;
    struct item_usage usage = pool->usage; /* members may differ in which way they take, and must count the same */
    bool in_place = !value->edited && entry != NULL && entry->lodges && !value->kv->undo.running &&
                    !checkpoint_wants(value->kv, &value->spot);
    struct span old = in_place ? items_at(&value->items, rank).value : (struct span){0};
    if (old.size == 0 || old.size != bytes.size) {
        struct items *row = kv_value_edit(value);
        if (in_place)
            pool->usage = usage;
        items_assign(row, rank, bytes);
        return;
    }
    items_count_overwrite(&value->items, bytes.size);
    memmove((uint8_t *)(uintptr_t)old.data, bytes.data, bytes.size);
    value->overwritten = true;
}

static void settle(struct kv_value *value, int64_t deadline_ms, const char *event)
{
    struct kv *kv = value->kv;
    bool empty = items_count(&value->items) == 0;
    value->edited = false;
    if (empty && value->spot.entry == NULL)
        return;
    if (!empty) {
        kv_store_give_row(kv, &value->spot, value->items, value->type, value->encoding, deadline_ms);
        value->items = entry_items(kv, value->spot.block);
    }
    if (event != NULL)
        kv_notify(kv, &value->spot, CLASS_OF_TYPE[value->type], event);
    if (!empty)
        return;
    const char *error = kv_store_drop(kv, &value->spot);
    invariant(error == NULL, "KV-VALUE room was seen to");
    kv_notify(kv, &value->spot, NOTIFY_GENERIC, "del");
    value->encoding = ENCODING_PACKED;
}

void kv_value_done(struct kv_value *value, const char *event)
{
    if (value->edited) {
        settle(value, spot_deadline_ms(&value->spot), event);
    } else if (value->overwritten) {
        kv_store_changed(value->kv, &value->spot);
        if (event != NULL)
            kv_notify(value->kv, &value->spot, CLASS_OF_TYPE[value->type], event);
    }
    value->overwritten = false;
}

struct kv_value kv_value_fresh(struct kv *kv, enum kv_type type)
{
    return kv_value_at(kv, &(struct spot){0}, type);
}

void kv_value_store(struct kv_call *call, struct span key, struct kv_value *fresh, int64_t deadline_ms,
                    const char *event)
{
    fresh->spot = kv_call_find(call, key);
    settle(fresh, deadline_ms, items_count(&fresh->items) > 0 ? event : NULL);
}

void kv_value_free(struct kv_value *fresh)
{
    items_clear(&fresh->items);
}
