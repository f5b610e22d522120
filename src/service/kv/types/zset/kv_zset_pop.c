/* Commands that take members from an end of a sorted set, at once or when there are any. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/wait/kv_wait.h"
#include "service/kv/types/zset/kv_zset.h"

static struct kv_zset_slice end_of(const struct kv_value *zset, int64_t wanted, bool highest)
{
    uint64_t all = kv_zset_count(zset), count = (uint64_t)wanted < all ? (uint64_t)wanted : all;
    return (struct kv_zset_slice){highest ? all - count : 0, count, highest};
}

static void take(struct kv_call *call, struct kv_value *zset, struct kv_zset_slice end)
{
    if (kv_answer_fits(call) && kv_zset_erase(call, zset, end.rank, end.count))
        kv_value_done(zset, end.reverse ? "zpopmax" : "zpopmin");
}

static void pop(struct kv_call *call, bool highest)
{
    struct span key = kv_call_next(call);
    bool counted = kv_call_more(call);
    int64_t count = 1;
    struct kv_value zset;
    if (kv_call_failed(call, call->argc > 2 ? KV_ERROR_SYNTAX : NULL) ||
        (counted && !kv_call_between(call, kv_call_next(call), 0, INT64_MAX, KV_ERROR_POSITIVE, &count)) ||
        !kv_value_find(call, key, TYPE_ZSET, &zset))
        return;
    struct kv_zset_slice end = end_of(&zset, count, highest);
    if (kv_zset_answer_slice(call, &zset, end, counted ? kv_zset_shape(call, true) : ZSET_FLAT))
        take(call, &zset, end);
}

/* From the first key that exists; false, and nothing is answered, when none does. ZSET_FLAT is for one member. */
static bool pop_first(struct kv_call *call, struct kv_multipop from, enum kv_zset_shape shape)
{
    for (struct span key; from.key_count-- > 0 && argument_next(&from.keys, &key);) {
        struct kv_value zset;
        if (!kv_value_find(call, key, TYPE_ZSET, &zset))
            return true;
        if (zset.spot.entry == NULL)
            continue;
        struct kv_zset_slice end = end_of(&zset, from.count, from.last);
        kv_call_array(call, shape == ZSET_FLAT ? 3 : 2);
        kv_call_bulk(call, key);
        if (shape == ZSET_FLAT)
            kv_zset_answer(call, kv_zset_at(&zset, end.rank), shape);
        else if (!kv_zset_answer_slice(call, &zset, end, shape))
            return true;
        take(call, &zset, end);
        return true;
    }
    return false;
}

static void pop_or_wait(struct kv_call *call, struct kv_multipop from, enum kv_zset_shape shape, struct span timeout)
{
    struct kv_wait wait = {.keys = from.keys, .count = from.key_count, .type = TYPE_ZSET};
    if (kv_wait_seconds(call, timeout, &wait.timeout_ms) && !pop_first(call, from, shape) && !kv_wait(call, &wait))
        kv_call_null_array(call);
}

static void pop_one_or_wait(struct kv_call *call, bool highest)
{
    struct kv_multipop from = {.keys = call->rest, .key_count = call->argc - 1, .last = highest, .count = 1};
    for (uint32_t i = 0; i < from.key_count; i++)
        (void)kv_call_next(call);
    pop_or_wait(call, from, ZSET_FLAT, kv_call_next(call));
}

void kv_zmpop(struct kv_call *call)
{
    struct kv_multipop from;
    if (kv_multipop_read(call, "MIN", "MAX", &from) && !pop_first(call, from, ZSET_PAIRS))
        kv_call_null_array(call);
}

void kv_bzmpop(struct kv_call *call)
{
    struct span timeout = kv_call_next(call);
    struct kv_multipop from;
    if (kv_multipop_read(call, "MIN", "MAX", &from))
        pop_or_wait(call, from, ZSET_PAIRS, timeout);
}

void kv_zpopmin(struct kv_call *call)
{
    pop(call, false);
}

void kv_zpopmax(struct kv_call *call)
{
    pop(call, true);
}

void kv_bzpopmin(struct kv_call *call)
{
    pop_one_or_wait(call, false);
}

void kv_bzpopmax(struct kv_call *call)
{
    pop_one_or_wait(call, true);
}
