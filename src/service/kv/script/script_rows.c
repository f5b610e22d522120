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
