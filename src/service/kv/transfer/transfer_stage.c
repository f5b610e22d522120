/* Storing the records of a piece at the receiver (transfer_internal.h has their layout).
 *
 * A key goes straight into its database, where it is hidden until the slice is adopted. So adopting takes the same time
 * for any number of keys. It gets the receiver's index as its version. */
#include "base/panic.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/once/kv_once_move.h"
#include "service/kv/transfer/transfer_internal.h"

struct arrival {
    uint32_t db, use;
    enum kv_type type;
    enum kv_encoding encoding;
    int64_t deadline_ms;
    struct span key, content;
};

static bool is_of_slice(const struct kv *kv, struct span key, uint32_t slot)
{
    return transfer_slice_has(&kv->shard.transfer, key, slot) && !kv_shard_has(&kv->shard, key, slot);
}

static bool append_items(struct items *row, struct span rest)
{
    for (struct item item; rest.size > 0;
         items_insert(row, items_count(row), &(struct item_key){.tail = item.key}, item.value))
        if (!argument_next(&rest, &item.key) || !argument_next(&rest, &item.value))
            return false;
    return true;
}

/* The items that earlier records have brought, and these. The caller clears the row in any case. */
static bool take_row(struct kv *kv, struct span last_items, struct items *out)
{
    struct items earlier = kv_value_own(kv, TRANSFER_VALUE).items;
    *out = items_copy(&earlier);
    if (items_count(out) > 0)
        kv_row_clear(kv, TRANSFER_VALUE);
    return append_items(out, last_items);
}

static void put_row(struct kv *kv, struct spot *spot, const struct arrival *arrival, struct items *row)
{
    kv_store_give_row(kv, spot, *row, arrival->type, arrival->encoding, arrival->deadline_ms);
    row->root = NULL;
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

/* A record that names no key is true at any shard, so it stays even if the attempt fails. */
static bool stage_once(struct kv *kv, const struct arrival *arrival, struct items *row)
{
    uint8_t bytes[ONCE_NAME_SIZE_MAX];
    stage_drop_own(kv, arrival->key);
    struct span here = once_record_place(kv, arrival->key, row, arrival->encoding, bytes);
    if (here.size == 0)
        return false;
    struct spot spot = kv_store_find(kv, KV_OWN, here);
    if (arrival->encoding == ONCE_ROUTED)
        kv_row_put(kv, TRANSFER_STAGED, (struct item_key){.tail = arrival->key}, here);
    put_row(kv, &spot, arrival, row);
    return true;
}

static bool stage_own(struct kv *kv, const struct arrival *arrival, struct items *row)
{
    static const char *const founding[] = {TRANSFER_FOUNDING_ROWS, NULL}, *const scripts[] = {TRANSFER_SCRIPT_ROWS,
                                                                                              NULL};
    if (is_one_of(arrival->key, scripts)) {
        kv_scripts_add(kv, row, span_equal(arrival->key, span_string(SCRIPT_LOADED)));
    } else if (!is_one_of(arrival->key, founding)) {
        return stage_once(kv, arrival, row);
    } else if (!kv->shard.transfer.founded) {
        struct spot spot = kv_store_find(kv, KV_OWN, arrival->key);
        put_row(kv, &spot, arrival, row);
    }
    return true;
}

static bool stage_lock(struct kv *kv, struct span body)
{
    const uint8_t *time = span_take(&body, 8);
    struct span name, key;
    struct items row = {0};
    bool is_sound = time != NULL && argument_next(&body, &name) && kv_lock_name_in(name, &key) &&
                    is_of_slice(kv, key, slot_of_key(key)) && take_row(kv, body, &row);
    if (is_sound) {
        kv_row_put(kv, TRANSFER_STAGED, (struct item_key){.tail = name}, name);
        is_sound = kv_lock_adopt(kv, name, &row, (int64_t)load_u64(time));
    }
    items_clear(&row);
    return is_sound;
}

/* ---- keys ---- */

static bool read_arrival(struct span body, struct arrival *out)
{
    const uint8_t *head = span_take(&body, RECORD_ENTRY_HEAD_SIZE);
    if (head == NULL || head[0] > KV_OWN || head[1] >= TYPE_COUNT || head[2] >= ENCODING_COUNT)
        return false;
    *out = (struct arrival){.db = head[0],
                            .type = (enum kv_type)head[1],
                            .encoding = (enum kv_encoding)head[2],
                            .use = load_u32(head + 3),
                            .deadline_ms = (int64_t)load_u64(head + 7)};
    out->content = body;
    return argument_next(&out->content, &out->key) && (out->db != KV_OWN || out->type == TYPE_LIST);
}

static bool stage_entry(struct kv *kv, struct span body)
{
    struct arrival arrival;
    if (!read_arrival(body, &arrival) ||
        (arrival.db != KV_OWN && !is_of_slice(kv, arrival.key, slot_of_key(arrival.key))))
        return false;
    struct items row = {.pool = &kv->pool};
    bool is_sound = arrival.type == TYPE_STRING ? arrival.content.size <= ENTRY_VALUE_SIZE_MAX
                                                : take_row(kv, arrival.content, &row) && items_count(&row) > 0;
    if (is_sound && arrival.db == KV_OWN) {
        is_sound = stage_own(kv, &arrival, &row);
    } else if (is_sound) {
        struct spot spot = kv_store_find(kv, arrival.db, arrival.key);
        struct kv_call call = kv_call_own(kv, arrival.db);
        if (arrival.type != TYPE_STRING)
            put_row(kv, &spot, &arrival, &row);
        else
            invariant(kv_store_put(&call, &spot, arrival.content, arrival.deadline_ms) == NULL,
                      "KV-TRANSFER the heap has the room that the limit of the data leaves");
        spot.block->use = arrival.use;
    }
    items_clear(&row);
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

static bool stage_items(struct kv *kv, struct span body)
{
    struct kv_value value = kv_value_own(kv, TRANSFER_VALUE);
    bool is_sound = append_items(kv_value_edit(&value), body);
    kv_value_done(&value, NULL);
    return is_sound;
}

static bool found(struct kv *kv)
{
    kv->shard.transfer.founded = true;
    kv_settings_load(kv);
    transfer_load_claims(kv);
    return true;
}

bool stage_records(struct kv *kv, struct span records)
{
    bool is_sound = true;
    kv_make_room(kv, records.size);
    for (struct span body; is_sound && records.size > 0;) {
        const uint8_t *kind = argument_next(&records, &body) ? span_take(&body, 1) : NULL;
        is_sound = kind != NULL && (*kind == RECORD_ENTRY   ? stage_entry(kv, body)
                                    : *kind == RECORD_ITEMS ? stage_items(kv, body)
                                    : *kind == RECORD_GONE  ? stage_absence(kv, body)
                                    : *kind == RECORD_LOCK  ? stage_lock(kv, body)
                                                            : *kind == RECORD_FOUNDED && found(kv));
    }
    return is_sound;
}
