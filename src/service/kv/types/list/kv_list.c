/* Lists (kv_list.h): pushing, and the commands that go by position. */
#include "service/kv/types/list/kv_list.h"
#include "service/kv/limits/kv_hold.h"

/* A packed list stays so up to list-max-listpack-size, and another one becomes so at half of that. A negative size
 * stands for 4, 8, 16, 32 or 64 KiB. */
static void name_encoding(struct kv_value *list, bool shrunk)
{
    if (list->encoding != ENCODING_PACKED && !shrunk)
        return;
    int64_t size = list->kv->settings[KV_LIST_SIZE];
    uint64_t count_max = size < 0 ? UINT64_MAX : size == 0 ? 1 : (uint64_t)size;
    uint64_t bytes_max = size >= 0 ? 8192 : UINT64_C(2048) << (size < -5 ? 5 : -size);
    bool halved = list->encoding != ENCODING_PACKED;
    bool fits = items_bytes(&list->items) <= bytes_max >> halved && items_count(&list->items) <= count_max >> halved;
    list->encoding = fits ? ENCODING_PACKED : ENCODING_INDEXED;
}

void kv_list_insert(struct kv_value *list, uint64_t rank, struct span element)
{
    items_insert(kv_value_edit(list), rank, NULL, element);
    name_encoding(list, false);
}

void kv_list_erase(struct kv_value *list, uint64_t rank, uint64_t count)
{
    struct items *items = kv_value_edit(list);
    if (count > 0)
        items_erase(items, rank, count);
    name_encoding(list, true);
}

/* ---- pushing ---- */

static void push(struct kv_call *call, bool right, bool creates)
{
    struct kv_value list;
    if (!kv_value_find(call, kv_call_next(call), TYPE_LIST, &list))
        return;
    while ((creates || list.spot.entry != NULL) && kv_call_more(call))
        kv_list_insert(&list, right ? items_count(&list.items) : 0, kv_call_next(call));
    kv_call_count(call, (int64_t)items_count(&list.items));
    kv_value_done(&list, right ? "rpush" : "lpush");
}

void kv_lpush(struct kv_call *call)
{
    push(call, false, true);
}

void kv_rpush(struct kv_call *call)
{
    push(call, true, true);
}

void kv_lpushx(struct kv_call *call)
{
    push(call, false, false);
}

void kv_rpushx(struct kv_call *call)
{
    push(call, true, false);
}

/* ---- by position; a negative one counts from the right ---- */

void kv_llen(struct kv_call *call)
{
    struct kv_value list;
    if (kv_value_look(call, kv_call_next(call), TYPE_LIST, &list))
        kv_call_count(call, (int64_t)items_count(&list.items));
}

/* False: no element is there. */
static bool rank_of(const struct kv_value *list, int64_t position, uint64_t *rank)
{
    *rank = (uint64_t)position + (position < 0 ? items_count(&list->items) : 0);
    return *rank < items_count(&list->items);
}

void kv_lindex(struct kv_call *call)
{
    struct kv_value list;
    int64_t position = 0;
    uint64_t rank;
    if (!kv_value_look(call, kv_call_next(call), TYPE_LIST, &list) ||
        (list.spot.entry != NULL && !kv_call_integer(call, kv_call_next(call), &position)))
        return;
    if (rank_of(&list, position, &rank))
        kv_call_bulk(call, items_at(&list.items, rank).value);
    else
        kv_call_null(call);
}

void kv_lset(struct kv_call *call)
{
    struct kv_value list;
    int64_t position;
    uint64_t rank;
    if (!kv_value_find(call, kv_call_next(call), TYPE_LIST, &list) ||
        kv_call_failed(call, list.spot.entry == NULL ? KV_ERROR_NO_KEY : NULL) ||
        !kv_call_integer(call, kv_call_next(call), &position))
        return;
    if (!rank_of(&list, position, &rank)) {
        kv_call_error(call, "ERR index out of range");
        return;
    }
    items_assign(kv_value_edit(&list), rank, kv_call_next(call));
    name_encoding(&list, true);
    kv_value_done(&list, "lset");
    kv_call_ok(call);
}

struct range {
    struct kv_value list;
    uint64_t first, count;
};

/* Of the arguments key, start, stop. False after an answered error. */
static bool find_range(struct kv_call *call, struct range *out)
{
    struct span key = kv_call_next(call);
    int64_t start, stop;
    if (!kv_call_integer(call, kv_call_next(call), &start) || !kv_call_integer(call, kv_call_next(call), &stop) ||
        !kv_value_find(call, key, TYPE_LIST, &out->list))
        return false;
    int64_t length = (int64_t)items_count(&out->list.items);
    start = start >= 0 ? start : start < -length ? 0 : start + length;
    stop = stop < 0 ? stop + length : stop < length ? stop : length - 1;
    out->first = start <= stop ? (uint64_t)start : 0;
    out->count = start <= stop ? (uint64_t)(stop - start + 1) : 0;
    return true;
}

void kv_lrange(struct kv_call *call)
{
    struct range range;
    if (!find_range(call, &range))
        return;
    kv_call_looked(call, &range.list.spot);
    if (!kv_may_hold_range(call, &range.list, range.first, range.count))
        return;
    kv_call_array(call, range.count);
    struct items_cursor cursor = items_from(&range.list.items, range.first);
    for (struct item item; range.count > 0 && items_next(&cursor, &item); range.count--)
        kv_call_bulk(call, item.value);
}

void kv_ltrim(struct kv_call *call)
{
    struct range kept;
    if (!find_range(call, &kept))
        return;
    kv_list_erase(&kept.list, 0, kept.first);
    kv_list_erase(&kept.list, kept.count, items_count(&kept.list.items) - kept.count);
    kv_value_done(&kept.list, "ltrim");
    kv_call_ok(call);
}
