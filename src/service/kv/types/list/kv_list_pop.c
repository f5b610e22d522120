/* The commands that take from an end of a list, at once or when there is something. */
#include "base/panic.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_hold.h"
#include "service/kv/limits/kv_meter.h"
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

/* ---- many from one list to another ---- */

struct batch {
    struct span from, to;
    bool from_right, to_right;
    bool exactly, one_by_one;
    int64_t count;
};

/* [COUNT|EXACTLY count OBO|BULK] */
static bool read_batch(struct kv_call *call, struct batch *batch)
{
    struct span amount, count, order;
    if (!argument_next(&call->rest, &amount))
        return true;
    batch->exactly = kv_argument_is(amount, "EXACTLY");
    if (!argument_next(&call->rest, &count) || !argument_next(&call->rest, &order) || kv_call_more(call) ||
        (!batch->exactly && !kv_argument_is(amount, "COUNT")))
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    batch->one_by_one = kv_argument_is(order, "OBO");
    return kv_call_between(call, count, 1, INT64_MAX, "ERR count should be greater than 0", &batch->count) &&
           (batch->one_by_one || kv_argument_is(order, "BULK") || !kv_call_failed(call, KV_ERROR_SYNTAX));
}

/* Answers the elements in the order that they will have, and copies them as arguments. False if it cannot go on. */
static bool copy_batch(struct kv_call *call, struct kv_value *source, const struct batch *batch, struct buffer *out)
{
    enum { STEPS_AN_ELEMENT = 16 };
    uint64_t count = (uint64_t)batch->count, first = batch->from_right ? items_count(&source->items) - count : 0;
    if (!kv_meter_allows_work(call, STEPS_AN_ELEMENT * count) || !kv_may_hold_range(call, source, first, count))
        return false;
    struct items_cursor cursor = items_from(&source->items, first);
    struct item item;
    uint64_t size = 0;
    for (uint64_t i = 0; i < count && items_next(&cursor, &item); i++)
        size += ARGUMENT_HEADER_SIZE + item.value.size;
    if (!kv_call_room(call, 3 * size))
        return false;
    invariant(buffer_reserve(out, (size_t)size), "KV-LIST room for the elements was seen to");
    bool backwards = batch->one_by_one && batch->from_right == batch->to_right;
    cursor = items_from(&source->items, backwards ? first + count : first);
    kv_call_array(call, count);
    for (uint64_t i = 0; i < count && (backwards ? items_previous : items_next)(&cursor, &item); i++) {
        kv_call_bulk(call, item.value);
        (void)command_argument(out, item.value);
    }
    return kv_answer_fits(call);
}

static void push_batch(struct kv_value *list, bool right, struct span elements)
{
    uint64_t rank = right ? items_count(&list->items) : 0;
    for (struct span element; argument_next(&elements, &element);)
        kv_list_insert(list, rank++, element);
}

static void move_batch(struct kv_call *call, struct kv_value *source, const struct batch *batch)
{
    const char *push = batch->to_right ? "rpush" : "lpush";
    uint64_t count = (uint64_t)batch->count;
    struct buffer copy = {.heap = call->kv->heap};
    struct kv_value target;
    bool goes_on = kv_value_find(call, batch->to, TYPE_LIST, &target) && copy_batch(call, source, batch, &copy);
    if (goes_on && span_equal(batch->from, batch->to)) {
        kv_list_erase(source, batch->from_right ? items_count(&source->items) - count : 0, count);
        push_batch(source, batch->to_right, buffer_span(&copy));
        drop_end(source, batch->from_right, 0);
        kv_notify(call->kv, &source->spot, NOTIFY_LIST, push);
    } else if (goes_on) {
        push_batch(&target, batch->to_right, buffer_span(&copy));
        kv_value_done(&target, push);
        drop_end(source, batch->from_right, count);
    }
    buffer_free(&copy);
}

static void move_many(struct kv_call *call, bool blocks)
{
    struct span keys = call->rest;
    struct batch batch = {.from = kv_call_next(call), .count = 1};
    int64_t timeout_ms = AT_ONCE;
    struct kv_value source;
    batch.to = kv_call_next(call);
    if (!read_side(call, &batch.from_right) || !read_side(call, &batch.to_right) ||
        (blocks && !kv_wait_seconds(call, kv_call_next(call), &timeout_ms)) || !read_batch(call, &batch) ||
        !kv_value_find(call, batch.from, TYPE_LIST, &source))
        return;
    int64_t length = (int64_t)items_count(&source.items);
    if (length < batch.count)
        batch.count = batch.exactly ? 0 : length;
    if (batch.count > 0)
        move_batch(call, &source, &batch);
    else if (!waits(call, keys, 1, timeout_ms))
        kv_call_null_array(call);
}

void kv_lmovem(struct kv_call *call)
{
    move_many(call, false);
}

void kv_blmovem(struct kv_call *call)
{
    move_many(call, true);
}
