/* Whether a write would change nothing (kv_futile.h). */
#include "service/kv/kv_futile.h"

#include "service/kv/types/set/kv_set.h"
#include "service/kv/types/zset/kv_zset.h"

static bool has_members(struct kv_call *call, const struct kv_value *set)
{
    while (kv_call_more(call))
        if (!kv_set_has(set, kv_call_next(call)))
            return false;
    return true;
}

static bool has_scores(struct kv_call *call, const struct kv_value *zset)
{
    struct kv_zadd add = {0};
    (void)kv_zadd_options(call, &add);
    for (double score, old; kv_call_more(call);)
        if (!kv_call_double(call, kv_call_next(call), &score) || !kv_zset_score(zset, kv_call_next(call), &old) ||
            (score != old && !add.nx))
            return false;
    return !add.incr;
}

bool kv_is_futile(const struct kv_call *call)
{
    uint16_t op = call->spec->op;
    if (call->nested || !kv_may_be_futile(op))
        return false;
    struct kv_call copy = *call;
    struct spot spot = kv_store_find(call->kv, call->db, kv_call_next(&copy));
    if (op != OP_SADD && op != OP_ZADD)
        return spot.entry == NULL;
    /* As an update it would move the time on, and might find the key expired. */
    enum kv_type type = op == OP_SADD ? TYPE_SET : TYPE_ZSET;
    if (spot.entry == NULL || spot.entry->type != type || entry_deadline_ms(spot.entry) <= call->time_ms)
        return false;
    struct kv_value value = kv_value_at(call->kv, &spot, type);
    return op == OP_SADD ? has_members(&copy, &value) : has_scores(&copy, &value);
}
