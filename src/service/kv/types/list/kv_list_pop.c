/* The commands that take from an end of a list, at once or when there is something. */
#include "base/panic.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_hold.h"
#include "service/kv/types/list/kv_list.h"
#include "service/kv/wait/kv_wait.h"

enum {
    SINGLE = -1,  /* as a count: one element, and not in an array */
    AT_ONCE = -1, /* as a timeout: it does not wait */
};

static void drop_end(struct kv_value *list, bool right, uint64_t count)
{
    if (count > 0)
        kv_list_erase(list, right ? items_count(&list->items) - count : 0, count);
    kv_value_done(list, right ? "rpop" : "lpop");
}

/* Of a list that exists. */
static void take(struct kv_call *call, struct kv_value *list, bool right, int64_t wanted)
{
    uint64_t length = items_count(&list->items);
    uint64_t count = wanted == SINGLE ? 1 : (uint64_t)wanted < length ? (uint64_t)wanted : length;
    if (!kv_may_hold_range(call, list, right ? length - count : 0, count))
        return;
    if (wanted != SINGLE)
        kv_call_array(call, count);
    struct items_cursor cursor = items_from(&list->items, right ? length : 0);
    struct item item;
    for (uint64_t i = 0; i < count && (right ? items_previous : items_next)(&cursor, &item); i++)
        kv_call_bulk(call, item.value);
    if (kv_answer_fits(call))
        drop_end(list, right, count);
}

static bool waits(struct kv_call *call, struct span keys, uint32_t count, int64_t timeout_ms)
{
    return timeout_ms != AT_ONCE &&
           kv_wait(call, &(struct kv_wait){.keys = keys, .count = count, .type = TYPE_LIST, .timeout_ms = timeout_ms});
}

/* ---- from one list ---- */

static void pop(struct kv_call *call, bool right)
{
    if (call->argc > 2) {
        kv_call_error_arity(call);
        return;
    }
    struct span key = kv_call_next(call);
    struct kv_value list;
    int64_t count = SINGLE;
    if ((kv_call_more(call) && !kv_call_between(call, kv_call_next(call), 0, INT64_MAX, KV_ERROR_POSITIVE, &count)) ||
        !kv_value_find(call, key, TYPE_LIST, &list))
        return;
    if (list.spot.entry != NULL)
        take(call, &list, right, count);
    else if (count == SINGLE)
        kv_call_null(call);
    else
        kv_call_null_array(call);
}

void kv_lpop(struct kv_call *call)
{
    pop(call, false);
}

void kv_rpop(struct kv_call *call)
{
    pop(call, true);
}

/* ---- from the first of several that exists ---- */

static void pop_any(struct kv_call *call, const struct kv_multipop *from, int64_t timeout_ms)
{
    call->rest = from->keys;
    for (uint32_t i = 0; i < from->key_count; i++) {
        struct kv_value list;
        if (!kv_value_find(call, kv_call_next(call), TYPE_LIST, &list))
            return;
        if (list.spot.entry == NULL)
            continue;
        kv_call_array(call, 2);
        kv_call_bulk(call, list.spot.key);
        take(call, &list, from->last, from->count);
        return;
    }
    if (!waits(call, from->keys, from->key_count, timeout_ms))
        kv_call_null_array(call);
}

static void pop_single(struct kv_call *call, bool right)
{
    struct kv_multipop from = {.keys = call->rest, .key_count = call->argc - 1, .last = right, .count = SINGLE};
    int64_t timeout_ms;
    for (uint32_t i = 0; i < from.key_count; i++)
        (void)kv_call_next(call);
    if (kv_wait_seconds(call, kv_call_next(call), &timeout_ms))
        pop_any(call, &from, timeout_ms);
}

void kv_blpop(struct kv_call *call)
{
    pop_single(call, false);
}

void kv_brpop(struct kv_call *call)
{
    pop_single(call, true);
}

void kv_lmpop(struct kv_call *call)
{
    struct kv_multipop from;
    if (kv_multipop_read(call, "LEFT", "RIGHT", &from))
        pop_any(call, &from, AT_ONCE);
}

void kv_blmpop(struct kv_call *call)
{
    struct span timeout = kv_call_next(call);
    struct kv_multipop from;
    int64_t timeout_ms;
    if (kv_multipop_read(call, "LEFT", "RIGHT", &from) && kv_wait_seconds(call, timeout, &timeout_ms))
        pop_any(call, &from, timeout_ms);
}

/* ---- from one list to another ---- */

/* It is pushed before it is popped: both may be one list, which must keep its deadline. */
static void move_element(struct kv_call *call, struct kv_value *source, struct span to, bool from_right, bool to_right)
{
    struct span element = items_at(&source->items, from_right ? items_count(&source->items) - 1 : 0).value;
    struct kv_value target;
    if (!kv_value_find(call, to, TYPE_LIST, &target) || !kv_call_room(call, 2 * (uint64_t)element.size))
        return;
    kv_call_bulk(call, element);
    if (!kv_answer_fits(call))
        return;
    struct buffer copy = {.heap = call->kv->heap};
    invariant(buffer_append(&copy, element.data, element.size), "KV-LIST room for the element was seen to");
    kv_list_insert(&target, to_right ? items_count(&target.items) : 0, buffer_span(&copy));
    kv_value_done(&target, to_right ? "rpush" : "lpush");
    buffer_free(&copy);
    drop_end(span_equal(source->spot.key, to) ? &target : source, from_right, 1);
}

static bool read_side(struct kv_call *call, bool *right)
{
    struct span side = kv_call_next(call);
    *right = kv_argument_is(side, "RIGHT");
    return *right || kv_argument_is(side, "LEFT") || !kv_call_failed(call, KV_ERROR_SYNTAX);
}

/* source destination [side side] [timeout]: the arity has seen to what is there. */
static void move(struct kv_call *call)
{
    struct span keys = call->rest;
    struct span from = kv_call_next(call);
    struct span to = kv_call_next(call);
    bool from_right = true, to_right = false;
    int64_t timeout_ms = AT_ONCE;
    struct kv_value source;
    if ((call->argc >= 4 && (!read_side(call, &from_right) || !read_side(call, &to_right))) ||
        (kv_call_more(call) && !kv_wait_seconds(call, kv_call_next(call), &timeout_ms)) ||
        !kv_value_find(call, from, TYPE_LIST, &source))
        return;
    if (source.spot.entry != NULL)
        move_element(call, &source, to, from_right, to_right);
    else if (!waits(call, keys, 1, timeout_ms))
        kv_call_null(call);
}

void kv_lmove(struct kv_call *call)
{
    move(call);
}

void kv_blmove(struct kv_call *call)
{
    move(call);
}

void kv_rpoplpush(struct kv_call *call)
{
    move(call);
}

void kv_brpoplpush(struct kv_call *call)
{
    move(call);
}
