/* Own rows as ordered maps (kv_row.h). */
#include "service/kv/store/kv_row.h"

struct items kv_row_items(const struct kv *kv, const char *row)
{
    return entry_items_view(kv, kv_store_find(kv, KV_OWN, span_string(row)).entry);
}

uint64_t kv_row_count(const struct kv *kv, const char *row)
{
    const struct items items = kv_row_items(kv, row);
    return items_count(&items);
}

bool kv_row_get(const struct kv *kv, const char *row, struct item_key key, struct span *value)
{
    const struct items items = kv_row_items(kv, row);
    struct item item = {0};
    uint64_t rank;
    bool found = items_search(&items, &key, &rank, &item);
    *value = item.value;
    return found;
}

bool kv_row_from(const struct kv *kv, const char *row, struct item_key key, struct item *out)
{
    const struct items items = kv_row_items(kv, row);
    uint64_t rank;
    (void)items_search(&items, &key, &rank, NULL);
    struct items_cursor cursor = items_from(&items, rank);
    return items_next(&cursor, out);
}

/* To be searched, which counts as work. */
static struct items items_of(struct kv *kv, const struct spot *spot)
{
    return spot->entry != NULL ? entry_items(kv, spot->entry) : (struct items){.pool = &kv->pool};
}

/* Stores a row that was taken out, or deletes its key if it is empty. */
static void give_back(struct kv *kv, struct spot *spot, struct items items)
{
    enum kv_encoding encoding = spot->entry != NULL ? (enum kv_encoding)spot->entry->encoding : ENCODING_PACKED;
    if (items_count(&items) > 0)
        kv_store_give_row(kv, spot, items, TYPE_LIST, encoding, spot_deadline_ms(spot));
    else
        invariant(kv_store_drop(kv, spot) == NULL, "KV-ROW room was seen to");
}

void kv_row_put(struct kv *kv, const char *row, struct item_key key, struct span value)
{
    struct spot spot = kv_store_find(kv, KV_OWN, span_string(row));
    struct items items = items_of(kv, &spot);
    uint64_t rank;
    bool found = items_search(&items, &key, &rank, NULL);
    if (spot.entry != NULL)
        items = kv_store_take_row(kv, &spot);
    if (found)
        items_assign(&items, rank, value);
    else
        items_insert(&items, rank, &key, value);
    give_back(kv, &spot, items);
}

bool kv_row_remove(struct kv *kv, const char *row, struct item_key key)
{
    struct spot spot = kv_store_find(kv, KV_OWN, span_string(row));
    struct items items = items_of(kv, &spot);
    uint64_t rank;
    if (!items_search(&items, &key, &rank, NULL))
        return false;
    items = kv_store_take_row(kv, &spot);
    items_erase(&items, rank, 1);
    give_back(kv, &spot, items);
    return true;
}

void kv_row_clear(struct kv *kv, const char *row)
{
    struct spot spot = kv_store_find(kv, KV_OWN, span_string(row));
    if (spot.entry == NULL)
        return;
    struct items items = kv_store_take_row(kv, &spot);
    items_clear(&items);
    give_back(kv, &spot, items);
}

struct kv_row_walk kv_row_walk(struct kv *kv, const char *row, struct item_key prefix)
{
    struct spot spot = kv_store_find(kv, KV_OWN, span_string(row));
    struct items items = items_of(kv, &spot);
    struct kv_row_walk walk = {.items = items_copy(&items), .prefix = prefix};
    uint64_t rank;
    (void)items_search(&walk.items, &prefix, &rank, NULL);
    walk.cursor = items_from(&walk.items, rank);
    return walk;
}

bool kv_row_next(struct kv_row_walk *walk, struct item *out)
{
    size_t size = walk->prefix.head_size;
    if (items_next(&walk->cursor, out) && out->key.size >= size &&
        (size == 0 || memcmp(out->key.data, walk->prefix.head, size) == 0))
        return true;
    kv_row_stop(walk);
    return false;
}

void kv_row_stop(struct kv_row_walk *walk)
{
    items_clear(&walk->items);
}
