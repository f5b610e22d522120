/* Storing the frames of a piece at the receiver (transfer_internal.h has their layout).
 *
 * A key goes straight into its database, where it is hidden until the slice is adopted. So adopting takes the same time
 * for any number of keys. It gets the receiver's index as its version. */
#include "base/compare.h"
#include "base/panic.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/once/kv_once_move.h"
#include "service/kv/transfer/transfer_internal.h"

static const char malformed[] = "ERR a malformed piece of a transfer";

static bool is_of_slice(const struct kv *kv, struct span key, uint32_t slot)
{
    return transfer_slice_has(&kv->shard.transfer, key, slot) && !kv_shard_has(&kv->shard, key, slot);
}

/* Gives the record the items that have come ahead, and those of its frame. The caller clears the row in any case. */
static bool take_value(struct kv *kv, struct kv_record *record)
{
    if (record->type != TYPE_STRING) {
        const struct items ahead = kv_value_own(kv, TRANSFER_VALUE).items;
        record->value.row = items_copy(&ahead);
        if (items_count(&record->value.row) > 0)
            kv_row_clear(kv, TRANSFER_VALUE);
        record->value.bytes = kv_record_read_items(record->value.bytes, record->form, &record->value.row);
    }
    return kv_record_is_whole(record);
}

static void put_row(struct kv *kv, struct spot *spot, struct kv_record *record)
{
    kv_store_give_row(kv, spot, record->value.row, (enum kv_type)record->type, (enum kv_encoding)record->encoding,
                      record->deadline_ms);
    record->value.row.root = NULL;
}

/* ---- the own database ---- */

static bool is_one_of(struct span name, const char *const *names)
{
    while (*names != NULL && !span_equal(name, span_string(*names)))
        names++;
    return *names != NULL;
}

void stage_drop_own(struct kv *kv, struct span name)
{
    struct item_key key = {.tail = name};
    struct span here;
    if (!kv_row_get(kv, TRANSFER_STAGED, key, &here))
        return;
    if (!kv_lock_forget(kv, name)) {
        struct spot spot = kv_store_find(kv, KV_OWN, here);
        invariant(kv_store_drop(kv, &spot) == NULL,
                  "KV-TRANSFER the heap has the room that the limit of the data leaves");
    }
    (void)kv_row_remove(kv, TRANSFER_STAGED, key);
}

/* A record of ONCE that names no key is true at any shard, so it stays even if the attempt fails. */
static bool stage_once(struct kv *kv, struct kv_record *record)
{
    uint8_t bytes[ONCE_NAME_SIZE_MAX];
    stage_drop_own(kv, record->key);
    struct span here = once_record_place(kv, record->key, &record->value.row, (enum kv_encoding)record->encoding,
                                         bytes);
    if (here.size == 0)
        return false;
    struct spot spot = kv_store_find(kv, KV_OWN, here);
    if (record->encoding == ONCE_ROUTED)
        kv_row_put(kv, TRANSFER_STAGED, (struct item_key){.tail = record->key}, here);
    put_row(kv, &spot, record);
    return true;
}

static bool stage_own(struct kv *kv, struct kv_record *record)
{
    static const char *const founding[] = {TRANSFER_FOUNDING_ROWS, NULL}, *const scripts[] = {TRANSFER_SCRIPT_ROWS,
                                                                                              NULL};
    if (is_one_of(record->key, scripts)) {
        kv_scripts_add(kv, &record->value.row, span_equal(record->key, span_string(SCRIPT_LOADED)));
    } else if (!is_one_of(record->key, founding)) {
        return stage_once(kv, record);
    } else if (!kv->shard.transfer.founded) {
        struct spot spot = kv_store_find(kv, KV_OWN, record->key);
        put_row(kv, &spot, record);
    }
    return true;
}

static bool stage_lock(struct kv *kv, struct span body, enum kv_record_form form)
{
    const uint8_t *time = span_take(&body, 8);
    struct kv_record record = {0};
    struct span key;
    bool is_sound = time != NULL && kv_record_read(body, form, &record) && record.type == TYPE_LIST &&
                    kv_lock_name_in(record.key, &key) && is_of_slice(kv, key, slot_of_key(key)) &&
                    take_value(kv, &record);
    if (is_sound) {
        kv_row_put(kv, TRANSFER_STAGED, (struct item_key){.tail = record.key}, record.key);
        is_sound = kv_lock_adopt(kv, record.key, &record.value.row, (int64_t)load_u64(time));
    }
    items_clear(&record.value.row);
    return is_sound;
}

/* ---- keys ---- */

static bool stage_entry(struct kv *kv, struct span body, enum kv_record_form form)
{
    const uint8_t *db = span_take(&body, 1);
    struct kv_record record;
    if (db == NULL || *db > KV_OWN || !kv_record_read(body, form, &record) ||
        (*db == KV_OWN ? record.type != TYPE_LIST : !is_of_slice(kv, record.key, slot_of_key(record.key))))
        return false;
    bool is_sound = take_value(kv, &record);
    if (is_sound && *db == KV_OWN) {
        is_sound = stage_own(kv, &record);
    } else if (is_sound) {
        struct spot spot = kv_store_find(kv, *db, record.key);
        struct kv_call call = kv_call_own(kv, *db);
        if (record.type != TYPE_STRING)
            put_row(kv, &spot, &record);
        else
            invariant(kv_call_put(&call, &spot, record.value.bytes, record.deadline_ms) == NULL,
                      "KV-TRANSFER the heap has the room that the limit of the data leaves");
        spot.block->use = record.use;
    }
    items_clear(&record.value.row);
    return is_sound;
}

static bool stage_absence(struct kv *kv, struct span body)
{
    const uint8_t *db = span_take(&body, 1);
    if (db == NULL || *db > KV_OWN || (*db != KV_OWN && !is_of_slice(kv, body, slot_of_key(body))))
        return false;
    struct spot spot = kv_store_find(kv, *db, body);
    if (*db == KV_OWN)
        stage_drop_own(kv, body);
    else
        invariant(kv_store_drop(kv, &spot) == NULL,
                  "KV-TRANSFER the heap has the room that the limit of the data leaves");
    return true;
}

static bool stage_items(struct kv *kv, struct span body, enum kv_record_form form)
{
    struct kv_value value = kv_value_own(kv, TRANSFER_VALUE);
    bool is_sound = kv_record_read_items(body, form, kv_value_edit(&value)).size == 0;
    kv_value_done(&value, NULL);
    return is_sound;
}

/* ---- changes of staged values ---- */

/* Only expiry changes a staged value, and that only removes. So one that has its size is as it was sent. */
static const char expired[] = "TRYAGAIN a large value has expired, or lost fields, while it was being copied";

static const char *reopen(struct kv *kv, uint32_t db, uint64_t count, struct span key)
{
    if (!is_of_slice(kv, key, slot_of_key(key)) || kv_row_count(kv, TRANSFER_VALUE) > 0)
        return malformed;
    struct spot spot = kv_store_find(kv, db, key);
    struct items row = {&kv->pool, entry_items_view(kv, spot.block).root};
    if (count == 0 || items_count(&row) != count)
        return expired;
    row = items_copy(&row);
    invariant(kv_store_drop(kv, &spot) == NULL, "KV-TRANSFER the heap has the room that the limit of the data leaves");
    struct kv_value ahead = kv_value_own(kv, TRANSFER_VALUE);
    *kv_value_edit(&ahead) = row;
    kv_value_done(&ahead, NULL);
    return NULL;
}

/* A running checkpoint may share the blocks, so a few bytes may need the room of several. */
static const char *splice(struct kv *kv, uint64_t rank, uint64_t count, struct span items)
{
    kv_make_room(kv, items.size);
    struct kv_value ahead = kv_value_own(kv, TRANSFER_VALUE);
    if (count > items_count(&ahead.items) || rank > items_count(&ahead.items) - count)
        return malformed;
    struct items *row = kv_value_edit(&ahead);
    items_erase(row, rank, count);
    for (struct item item; kv_record_next_item(&items, RECORD_FORM, &item);)
        items_insert(row, rank++, &(struct item_key){.tail = item.key}, item.value);
    kv_value_done(&ahead, NULL);
    return items.size == 0 ? NULL : malformed;
}

static const char *overwrite(struct kv *kv, uint32_t db, uint64_t size, struct span body)
{
    const uint8_t *deadline = span_take(&body, 8), *offset;
    struct span key, bytes;
    if (deadline == NULL || !argument_next(&body, &key) || !is_of_slice(kv, key, slot_of_key(key)))
        return malformed;
    struct spot spot = kv_store_find(kv, db, key);
    int64_t deadline_ms = (int64_t)load_u64(deadline);
    if (spot.entry == NULL || spot.entry->type != TYPE_STRING || entry_value_size(spot.entry) != size ||
        deadline_ms <= kv->now_ms)
        return expired;
    kv_make_room(kv, size + body.size);
    const char *error = kv_store_set_deadline(kv, &spot, deadline_ms, UINT64_MAX);
    while (error == NULL && body.size > 0) {
        if ((offset = span_take(&body, 8)) == NULL || !argument_next(&body, &bytes) || load_u64(offset) > size ||
            load_u64(offset) + bytes.size > ENTRY_VALUE_SIZE_MAX)
            return malformed;
        size = larger(size, load_u64(offset) + bytes.size);
        if ((error = kv_store_resize(kv, &spot, size, load_u64(offset), bytes.size, UINT64_MAX)) == NULL)
            memcpy(entry_string_bytes(kv, spot.entry) + load_u64(offset), bytes.data, bytes.size);
    }
    invariant(error == NULL, "KV-TRANSFER the heap has the room that the limit of the data leaves");
    return NULL;
}

static const char *stage_patch(struct kv *kv, unsigned kind, struct span body)
{
    const uint8_t *head = span_take(&body, 16);
    if (head == NULL || (kind != FRAME_SPLICE && load_u64(head) >= KV_DATABASES))
        return malformed;
    if (kind == FRAME_SPLICE)
        return splice(kv, load_u64(head), load_u64(head + 8), body);
    return (kind == FRAME_REOPEN ? reopen : overwrite)(kv, load_u32(head), load_u64(head + 8), body);
}

/* ---- frames ---- */

static bool found(struct kv *kv)
{
    kv->shard.transfer.founded = true;
    kv_settings_load(kv);
    transfer_load_claims(kv);
    return true;
}

static bool stage_frame(struct kv *kv, unsigned kind, struct span body)
{
    switch (kind) {
    case FRAME_ENTRY:
    case FRAME_OLD_ENTRY:
        return stage_entry(kv, body, frame_form(kind));
    case FRAME_ITEMS:
    case FRAME_OLD_ITEMS:
        return stage_items(kv, body, frame_form(kind));
    case FRAME_LOCK:
    case FRAME_OLD_LOCK:
        return stage_lock(kv, body, frame_form(kind));
    case FRAME_GONE:
        return stage_absence(kv, body);
    default:
        return kind == FRAME_FOUNDED && found(kv);
    }
}

const char *stage_frames(struct kv *kv, struct span frames)
{
    const char *error = NULL;
    kv_make_room(kv, frames.size);
    for (struct span body; error == NULL && frames.size > 0;) {
        const uint8_t *kind = argument_next(&frames, &body) ? span_take(&body, 1) : NULL;
        if (kind != NULL && *kind >= FRAME_REOPEN && *kind <= FRAME_OVERWRITE)
            error = stage_patch(kv, *kind, body);
        else if (kind == NULL || !stage_frame(kv, *kind, body))
            error = malformed;
    }
    return error;
}
