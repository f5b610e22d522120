/* HIMPORT SET, which has the fields of its fieldset as its last argument (fieldsets.h). */
#include "service/kv/types/hash/kv_hash.h"

static uint64_t count_of(struct span arguments, struct span *last)
{
    uint64_t count = 0;
    for (struct span argument; argument_next(&arguments, &argument); count++)
        *last = argument;
    return count;
}

void kv_himport_set(struct kv_call *call)
{
    struct span key = kv_call_next(call), fields = {0}, field;
    (void)kv_call_next(call);
    uint64_t value_count = count_of(call->rest, &fields) - 1, field_count = count_of(fields, &field);
    struct kv_value hash;
    if (!kv_value_find(call, key, TYPE_HASH, &hash) ||
        kv_call_failed(call, field_count == 0             ? "ERR no such fieldset"
                             : field_count != value_count ? "ERR value count does not match fieldset field count"
                                                          : NULL) ||
        !kv_call_room(call, 2 * (uint64_t)call->rest.size))
        return;
    hash = kv_value_fresh(call->kv, TYPE_HASH);
    kv_hash_expect(&hash, field_count);
    while (argument_next(&fields, &field))
        (void)kv_hash_put(&hash, field, kv_call_next(call), KV_NEVER);
    kv_call_ok(call);
    kv_value_store(call, key, &hash, KV_NEVER, "hset");
}
