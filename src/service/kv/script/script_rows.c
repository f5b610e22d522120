/* Own rows as maps from names to bytes. */
#include "service/kv/script/script.h"

bool script_row_get(struct kv *kv, const char *row, struct span key, struct span *value)
{
    struct kv_value own = kv_value_own(kv, row);
    struct item item = {0};
    uint64_t rank;
    bool found = items_search(&own.items, &(struct item_key){.tail = key}, &rank, &item);
    *value = item.value;
    return found;
}

void script_row_add(struct kv *kv, const char *row, struct span key, struct span value)
{
    struct kv_value own = kv_value_own(kv, row);
    struct item_key name = {.tail = key};
    uint64_t rank;
    if (!items_search(&own.items, &name, &rank, NULL))
        items_insert(kv_value_edit(&own), rank, &name, value);
    kv_value_done(&own, NULL);
}

bool script_row_remove(struct kv *kv, const char *row, struct span key)
{
    struct kv_value own = kv_value_own(kv, row);
    uint64_t rank;
    if (!items_search(&own.items, &(struct item_key){.tail = key}, &rank, NULL))
        return false;
    items_erase(kv_value_edit(&own), rank, 1);
    kv_value_done(&own, NULL);
    return true;
}

void script_row_clear(struct kv *kv, const char *row)
{
    struct kv_value own = kv_value_own(kv, row);
    items_clear(kv_value_edit(&own));
    kv_value_done(&own, NULL);
}

uint64_t script_row_count(const struct kv *kv, const char *row)
{
    const struct entry *entry = kv_store_find(kv, KV_OWN, span_string(row)).entry;
    return entry == NULL ? 0 : items_count(&(struct items){.root = entry_root(entry)});
}
