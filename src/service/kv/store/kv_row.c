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

void kv_row_put(struct kv *kv, const char *row, struct item_key key, struct span value)
{
    struct kv_value own = kv_value_own(kv, row);
    uint64_t rank;
    if (items_search(&own.items, &key, &rank, NULL))
        items_assign(kv_value_edit(&own), rank, value);
    else
        items_insert(kv_value_edit(&own), rank, &key, value);
    kv_value_done(&own, NULL);
}

bool kv_row_remove(struct kv *kv, const char *row, struct item_key key)
{
    struct kv_value own = kv_value_own(kv, row);
    uint64_t rank;
    if (!items_search(&own.items, &key, &rank, NULL))
        return false;
    items_erase(kv_value_edit(&own), rank, 1);
    kv_value_done(&own, NULL);
    return true;
}

void kv_row_clear(struct kv *kv, const char *row)
{
    struct kv_value own = kv_value_own(kv, row);
    items_clear(kv_value_edit(&own));
    kv_value_done(&own, NULL);
}

struct kv_row_walk kv_row_walk(struct kv *kv, const char *row, struct item_key prefix)
{
    struct kv_value own = kv_value_own(kv, row);
    struct kv_row_walk walk = {.items = items_copy(&own.items), .prefix = prefix};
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
