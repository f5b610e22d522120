/* The commands that look for an element in a list: LINSERT, LREM, LPOS. */
#include "service/kv/types/list/kv_list.h"
#include "service/kv/limits/kv_meter.h"

struct search {
    struct items_cursor cursor;
    struct span element;
    bool from_right;
    uint64_t steps_left;
    struct kv_call *call; /* NULL: what it passes has been allowed before (kv_hold.h) */
    const struct kv_value *list;
    bool is_refused; /* and an error has been answered */
};

static struct search search_in(struct kv_call *call, const struct kv_value *list, struct span element, bool from_right)
{
    return (struct search){.cursor = items_from(&list->items, from_right ? items_count(&list->items) : 0),
                           .element = element,
                           .from_right = from_right,
                           .steps_left = UINT64_MAX,
                           .call = kv_hold_counts(call->kv) ? call : NULL,
                           .list = list};
}

static bool next_match(struct search *search, uint64_t *rank)
{
    struct item item;
    while (search->steps_left > 0 && (search->from_right ? items_previous : items_next)(&search->cursor, &item)) {
        search->is_refused = search->call != NULL && !kv_may_hold_item(search->call, search->list, item);
        if (search->is_refused)
            return false;
        search->steps_left--;
        search->cursor.pool->usage.work += item.value.size == search->element.size ? item.value.size / 64 : 0;
        if (span_equal(item.value, search->element)) {
            *rank = search->cursor.rank - !search->from_right;
            return true;
        }
    }
    return false;
}

/* Of a number whose sign is a direction, and where 0 is "all". */
static uint64_t limit_of(int64_t number)
{
    return number == 0 ? UINT64_MAX : (uint64_t)(number < 0 ? -number : number);
}

void kv_linsert(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct span side = kv_call_next(call);
    bool after = kv_argument_is(side, "AFTER");
    struct kv_value list;
    if (kv_call_failed(call, after || kv_argument_is(side, "BEFORE") ? NULL : KV_ERROR_SYNTAX) ||
        !kv_value_find(call, key, TYPE_LIST, &list))
        return;
    struct search search = search_in(call, &list, kv_call_next(call), false);
    uint64_t rank;
    if (!next_match(&search, &rank)) {
        if (!search.is_refused)
            kv_call_count(call, list.spot.entry == NULL ? 0 : -1);
        return;
    }
    kv_list_insert(&list, rank + after, kv_call_next(call));
    kv_call_count(call, (int64_t)items_count(&list.items));
    kv_value_done(&list, "linsert");
}

static uint64_t count_matches(struct search search, uint64_t limit)
{
    uint64_t count = 0;
    for (uint64_t rank; count < limit && next_match(&search, &rank);)
        count++;
    return count;
}

/* Goes the whole way first, since the command could not be refused once it has removed an element. */
static bool may_hold_search(struct search search, uint64_t limit)
{
    for (uint64_t rank; search.call != NULL && limit > 0 && next_match(&search, &rank);)
        limit--;
    return !search.is_refused;
}

void kv_lrem(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct kv_value list;
    int64_t count;
    if (!kv_call_between(call, kv_call_next(call), -INT64_MAX, INT64_MAX, NULL, &count) ||
        !kv_value_find(call, key, TYPE_LIST, &list))
        return;
    struct search search = search_in(call, &list, kv_call_next(call), count < 0);
    if (!may_hold_search(search, limit_of(count)))
        return;
    search.call = NULL;
    uint64_t removed = 0;
    for (uint64_t rank; removed < limit_of(count) && next_match(&search, &rank); removed++) {
        if (removed == 0 && kv_meter_counts_rewrites(call->kv) &&
            !kv_meter_allows_scattered(call, list.spot.entry, 1 + count_matches(search, limit_of(count) - 1)))
            return;
        kv_list_erase(&list, rank, 1);
        search.cursor = items_from(&list.items, rank);
    }
    kv_value_done(&list, "lrem");
    kv_call_count(call, (int64_t)removed);
}

struct position_options {
    int64_t rank, length_max;
    int64_t count; /* -1: one, and not in an array */
};

static bool read_position_option(struct kv_call *call, struct position_options *options)
{
    static const char rank_zero[] = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second "
                                    "... or use negative to start from the end of the list";
    struct span name = kv_call_next(call);
    if (!kv_call_more(call))
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    struct span value = kv_call_next(call);
    if (kv_argument_is(name, "COUNT"))
        return kv_call_between(call, value, 0, INT64_MAX, "ERR COUNT can't be negative", &options->count);
    if (kv_argument_is(name, "MAXLEN"))
        return kv_call_between(call, value, 0, INT64_MAX, "ERR MAXLEN can't be negative", &options->length_max);
    if (!kv_argument_is(name, "RANK"))
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    return kv_call_between(call, value, -INT64_MAX, INT64_MAX, NULL, &options->rank) &&
           !kv_call_failed(call, options->rank == 0 ? rank_zero : NULL);
}

void kv_lpos(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct span element = kv_call_next(call);
    struct position_options options = {.rank = 1, .count = -1};
    while (kv_call_more(call))
        if (!read_position_option(call, &options))
            return;
    struct kv_value list;
    if (!kv_value_look(call, key, TYPE_LIST, &list))
        return;
    struct search search = search_in(call, &list, element, options.rank < 0);
    search.steps_left = limit_of(options.length_max);
    uint64_t matches = 0, answered = 0;
    for (uint64_t rank; answered < limit_of(options.count) && next_match(&search, &rank);) {
        if (++matches < limit_of(options.rank))
            continue;
        kv_call_count(call, (int64_t)rank);
        answered++;
    }
    if (search.is_refused)
        return;
    if (options.count >= 0)
        kv_call_array_insert(call, call->reply_begin, answered);
    else if (answered == 0)
        kv_call_null(call);
}
