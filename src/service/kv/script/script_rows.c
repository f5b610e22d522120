/* Own rows as maps from names to bytes. The sources of scripts are stored in three, under their SHA-1 in hexadecimal:
 *
 *   "loaded scripts"      SHA-1 -> source, of SCRIPT LOAD
 *   "evaluated scripts"   the same, of those that came by EVAL alone
 *   "evaluated order"     their SHA-1s as keys, oldest first; at most EVALUATED_MAX */
#include "service/kv/script/script.h"
#include "service/kv/store/kv_row.h"

enum { EVALUATED_MAX = 500 };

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

bool script_source_find(struct kv *kv, struct span sha, struct span *source)
{
    uint8_t lower[SCRIPT_NAME_SIZE_MAX];
    sha = script_lower(sha, lower);
    return script_row_get(kv, SCRIPT_LOADED, sha, source) || script_row_get(kv, SCRIPT_EVALUATED, sha, source);
}

void script_keep_evaluated(struct kv *kv, struct span sha, struct span source)
{
    script_row_add(kv, SCRIPT_EVALUATED, sha, source);
    struct kv_value order = kv_value_own(kv, SCRIPT_ORDER);
    struct items *row = kv_value_edit(&order);
    items_insert(row, items_count(row), &(struct item_key){.tail = sha}, (struct span){0});
    if (items_count(row) > EVALUATED_MAX) {
        (void)kv_row_remove(kv, SCRIPT_EVALUATED, (struct item_key){.tail = items_at(row, 0).key});
        items_erase(row, 0, 1);
    }
    kv_value_done(&order, NULL);
}

void kv_scripts_add(struct kv *kv, const struct items *row, bool are_loaded)
{
    struct items_cursor cursor = items_from(row, 0);
    for (struct item item; items_next(&cursor, &item);) {
        if (are_loaded) {
            (void)kv_row_remove(kv, SCRIPT_EVALUATED, (struct item_key){.tail = item.key});
            script_row_add(kv, SCRIPT_LOADED, item.key, item.value);
        } else if (item.key.size == SCRIPT_SHA_SIZE && !script_source_find(kv, item.key, &(struct span){0})) {
            script_keep_evaluated(kv, item.key, item.value);
        }
    }
}

uint64_t kv_script_count(const struct kv *kv)
{
    return kv_row_count(kv, SCRIPT_LOADED) + kv_row_count(kv, SCRIPT_EVALUATED);
}
