/* Arguments that the waiting commands of several types share (kv_wait.h). */
#include "service/kv/wait/kv_wait.h"

static const char out_of_range[] = "ERR timeout is out of range";
static const char negative[] = "ERR timeout is negative";

static bool timeout_suits(struct kv_call *call, int64_t timeout_ms)
{
    if (timeout_ms < 0)
        return !kv_call_failed(call, negative);
    return timeout_ms <= INT64_MAX - call->kv->now_ms || !kv_call_failed(call, out_of_range);
}

bool kv_wait_seconds(struct kv_call *call, struct span text, int64_t *timeout_ms)
{
    double seconds;
    *timeout_ms = 0;
    if (!number_parse_double(text, &seconds))
        return !kv_call_failed(call, "ERR timeout is not a float or out of range");
    double exact_ms = seconds * 1000;
    if (exact_ms <= -1 || exact_ms >= 0x1p63)
        return !kv_call_failed(call, exact_ms < 0 ? negative : out_of_range);
    /* Rounded up, since 0 is for ever. */
    *timeout_ms = (int64_t)exact_ms;
    *timeout_ms += (double)*timeout_ms < exact_ms;
    return timeout_suits(call, *timeout_ms);
}

bool kv_wait_milliseconds(struct kv_call *call, struct span text, int64_t *timeout_ms)
{
    return kv_call_between(call, text, INT64_MIN, INT64_MAX, "ERR timeout is not an integer or out of range",
                           timeout_ms) &&
           timeout_suits(call, *timeout_ms);
}

bool kv_multipop_read(struct kv_call *call, const char *first, const char *last, struct kv_multipop *out)
{
    int64_t key_count;
    if (!kv_call_between(call, kv_call_next(call), 1, INT64_MAX, "ERR numkeys should be greater than 0", &key_count))
        return false;
    *out = (struct kv_multipop){.keys = call->rest, .count = 1};
    for (; out->key_count < key_count && kv_call_more(call); out->key_count++)
        (void)kv_call_next(call);
    struct span end = kv_call_next(call);
    out->last = kv_argument_is(end, last);
    if (!out->last && !kv_argument_is(end, first))
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    if (!kv_call_more(call))
        return true;
    if (!kv_argument_is(kv_call_next(call), "COUNT") || !kv_call_more(call))
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    if (!kv_call_between(call, kv_call_next(call), 1, INT64_MAX, "ERR count should be greater than 0", &out->count))
        return false;
    return !kv_call_more(call) || !kv_call_failed(call, KV_ERROR_SYNTAX);
}
