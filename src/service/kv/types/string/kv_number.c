/* Commands that compute with the number that a key holds. */
#include "service/kv/types/kv_float.h"

/* Puts the text of a number under a key that keeps its deadline. False after an answered error. */
static bool put_number(struct kv_call *call, struct spot *spot, const char *text, size_t size, const char *event)
{
    if (kv_call_failed(call, kv_call_put(call, spot, span_of(text, size), spot_deadline_ms(spot))))
        return false;
    kv_notify(call->kv, spot, NOTIFY_STRING, event);
    return true;
}

static void add_integer(struct kv_call *call, struct spot *spot, int64_t by)
{
    int64_t value = 0;
    if (!kv_call_holds(call, spot, TYPE_STRING))
        return;
    if (spot->entry != NULL && !kv_call_integer(call, entry_string(call->kv, spot->entry), &value))
        return;
    if (by < 0 ? value < INT64_MIN - by : value > INT64_MAX - by) {
        kv_call_error(call, KV_ERROR_OVERFLOW);
        return;
    }
    value += by;
    char text[NUMBER_INTEGER_SIZE_MAX];
    if (put_number(call, spot, text, number_print_i64(text, value), "incrby"))
        kv_call_count(call, value);
}

void kv_incr(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    add_integer(call, &spot, 1);
}

void kv_decr(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    add_integer(call, &spot, -1);
}

void kv_incrby(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    int64_t by;
    if (kv_call_integer(call, kv_call_next(call), &by))
        add_integer(call, &spot, by);
}

void kv_decrby(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    int64_t by;
    if (!kv_call_integer(call, kv_call_next(call), &by))
        return;
    if (by == INT64_MIN)
        kv_call_error(call, "ERR decrement would overflow");
    else
        add_integer(call, &spot, -by);
}

void kv_incrbyfloat(struct kv_call *call)
{
    struct spot spot = kv_call_find(call, kv_call_next(call));
    struct kv *kv = call->kv;
    union kv_float value = {0}, by;
    if (!kv_call_holds(call, &spot, TYPE_STRING))
        return;
    if ((spot.entry != NULL && !kv_float_parse(kv, entry_string(call->kv, spot.entry), &value)) ||
        !kv_float_parse(kv, kv_call_next(call), &by)) {
        kv_call_error(call, KV_ERROR_FLOAT);
        return;
    }
    value = kv_float_add(kv, value, by);
    if (!kv_float_is_finite(kv, value)) {
        kv_call_error(call, "ERR increment would produce NaN or Infinity");
        return;
    }
    char text[KV_FLOAT_SIZE_MAX];
    size_t size = kv_float_print(kv, text, value);
    if (put_number(call, &spot, text, size, "incrbyfloat"))
        kv_call_bulk(call, span_of(text, size));
}
