/* Commands on hashes that name no deadline. Setting a field takes its deadline away; computing with it does not. */
#include <stdckdint.h>

#include "service/kv/types/hash/kv_hash.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_hold.h"
#include "service/kv/types/kv_draw.h"
#include "service/kv/types/kv_float.h"

/* False after an answered error. */
static bool set_pairs(struct kv_call *call, int64_t *added)
{
    struct kv_value hash;
    if (call->argc % 2 == 0) {
        kv_call_error_arity(call);
        return false;
    }
    if (!kv_value_find(call, kv_call_next(call), TYPE_HASH, &hash))
        return false;
    kv_hash_expect(&hash, call->argc / 2);
    while (kv_call_more(call)) {
        struct span name = kv_call_next(call);
        *added += kv_hash_put(&hash, name, kv_call_next(call), KV_NEVER);
    }
    kv_value_done(&hash, "hset");
    return true;
}

void kv_hset(struct kv_call *call)
{
    int64_t added = 0;
    if (set_pairs(call, &added))
        kv_call_count(call, added);
}

void kv_hmset(struct kv_call *call)
{
    int64_t added = 0;
    if (set_pairs(call, &added))
        kv_call_ok(call);
}

void kv_hsetnx(struct kv_call *call)
{
    struct kv_value hash;
    struct kv_field field;
    if (!kv_value_find(call, kv_call_next(call), TYPE_HASH, &hash))
        return;
    struct span name = kv_call_next(call);
    kv_call_count(call, !kv_hash_get(&hash, name, &field) && kv_hash_put(&hash, name, kv_call_next(call), KV_NEVER));
    kv_value_done(&hash, "hset");
}

void kv_hdel(struct kv_call *call)
{
    struct kv_value hash;
    int64_t removed = 0;
    if (!kv_value_find(call, kv_call_next(call), TYPE_HASH, &hash))
        return;
    while (kv_call_more(call))
        removed += kv_hash_remove(&hash, kv_call_next(call));
    kv_value_done(&hash, "hdel");
    kv_call_count(call, removed);
}

void kv_hincrby(struct kv_call *call)
{
    struct span key = kv_call_next(call), name = kv_call_next(call);
    struct kv_value hash;
    struct kv_field field;
    int64_t by, number = 0;
    if (!kv_call_integer(call, kv_call_next(call), &by) || !kv_value_find(call, key, TYPE_HASH, &hash))
        return;
    if (kv_hash_get(&hash, name, &field) && !number_parse_i64(field.value, &number)) {
        kv_call_error(call, "ERR hash value is not an integer");
    } else if (ckd_add(&number, number, by)) {
        kv_call_error(call, KV_ERROR_OVERFLOW);
    } else {
        char text[NUMBER_INTEGER_SIZE_MAX];
        (void)kv_hash_put(&hash, name, span_of(text, number_print_i64(text, number)), field.deadline_ms);
        kv_value_done(&hash, "hincrby");
        kv_call_count(call, number);
    }
}

void kv_hincrbyfloat(struct kv_call *call)
{
    struct span key = kv_call_next(call), name = kv_call_next(call);
    struct kv_value hash;
    struct kv_field field;
    struct kv *kv = call->kv;
    union kv_float by, number = {0};
    if (kv_call_failed(call, kv_float_parse(kv, kv_call_next(call), &by) ? NULL : KV_ERROR_FLOAT) ||
        kv_call_failed(call, kv_float_is_finite(kv, by) ? NULL : "ERR value is NaN or Infinity") ||
        !kv_value_find(call, key, TYPE_HASH, &hash))
        return;
    if (kv_hash_get(&hash, name, &field) && !kv_float_parse(kv, field.value, &number)) {
        kv_call_error(call, "ERR hash value is not a float");
        return;
    }
    number = kv_float_add(kv, number, by);
    if (!kv_float_is_finite(kv, number)) {
        kv_call_error(call, "ERR increment would produce NaN or Infinity");
    } else {
        char text[KV_FLOAT_SIZE_MAX];
        struct span sum = span_of(text, kv_float_print(kv, text, number));
        (void)kv_hash_put(&hash, name, sum, field.deadline_ms);
        kv_value_done(&hash, "hincrbyfloat");
        kv_call_bulk(call, sum);
    }
}

/* ---- reads ---- */

static bool look(struct kv_call *call, struct kv_value *hash)
{
    return kv_value_look(call, kv_call_next(call), TYPE_HASH, hash);
}

void kv_hget(struct kv_call *call)
{
    struct kv_value hash;
    if (look(call, &hash))
        kv_hash_answer(call, &hash, kv_call_next(call));
}

void kv_hmget(struct kv_call *call)
{
    struct kv_value hash;
    if (!look(call, &hash))
        return;
    kv_call_array(call, call->argc - 1);
    /* Each field has been counted as an average one. */
    uint64_t usual = HOLD_LEAF_BYTES;
    if (kv_hold_counts(call->kv) && hash.spot.entry != NULL)
        usual += items_bytes(&hash.items) / items_count(&hash.items);
    while (kv_call_more(call)) {
        size_t begin = kv_answer_position(call);
        kv_hash_answer(call, &hash, kv_call_next(call));
        uint64_t size = kv_answer_position(call) - begin;
        if (size > usual && !kv_may_hold_bytes(call, &hash, size - usual))
            return;
    }
}

void kv_hlen(struct kv_call *call)
{
    struct kv_value hash;
    if (look(call, &hash))
        kv_call_count(call, (int64_t)kv_hash_count(&hash));
}

void kv_hexists(struct kv_call *call)
{
    struct kv_value hash;
    struct kv_field field;
    if (look(call, &hash))
        kv_call_count(call, kv_hash_get(&hash, kv_call_next(call), &field));
}

void kv_hstrlen(struct kv_call *call)
{
    struct kv_value hash;
    struct kv_field field;
    if (look(call, &hash))
        kv_call_count(call, kv_hash_get(&hash, kv_call_next(call), &field) ? (int64_t)field.value.size : 0);
}

enum { NAMES = 1 << 0, VALUES = 1 << 1 };

static void answer_all(struct kv_call *call, unsigned parts)
{
    struct kv_value hash;
    if (!look(call, &hash))
        return;
    (void)(parts == (NAMES | VALUES) ? reply_map : reply_array)(call->reply, kv_hash_count(&hash));
    struct items_cursor cursor = kv_hash_walk(&hash);
    for (struct kv_field field; kv_hash_next(&hash, &cursor, &field);) {
        if (parts & NAMES)
            kv_call_bulk(call, field.name);
        if (parts & VALUES)
            kv_call_bulk(call, field.value);
    }
}

void kv_hkeys(struct kv_call *call)
{
    answer_all(call, NAMES);
}

void kv_hvals(struct kv_call *call)
{
    answer_all(call, VALUES);
}

void kv_hgetall(struct kv_call *call)
{
    answer_all(call, NAMES | VALUES);
}

static unsigned answer_item(struct kv_call *call, const struct kv_value *hash, struct span name, struct item item,
                            bool bare)
{
    (void)name;
    struct kv_field field;
    if (!kv_hash_field(hash, item, &field))
        return 0;
    kv_call_bulk(call, field.name);
    if (!bare)
        kv_call_bulk(call, field.value);
    return bare ? 1 : 2;
}

void kv_hscan(struct kv_call *call)
{
    kv_value_scan(call, &(struct kv_scanner){.type = TYPE_HASH, .bare = "NOVALUES", .answer = answer_item});
}

static bool answer_rank(struct kv_call *call, const struct kv_value *hash, uint64_t rank, bool paired)
{
    return answer_item(call, hash, (struct span){0}, items_at(&hash->items, rank), !paired) > 0;
}

void kv_hrandfield(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct kv_draw draw;
    struct kv_value hash;
    if (!kv_draw_read(call, "WITHVALUES", &draw) || !kv_value_look(call, key, TYPE_HASH, &hash))
        return;
    struct kv_urn urn = {
        .value = &hash, .first = kv_hash_walk(&hash).rank, .count = kv_hash_count(&hash), .answer = answer_rank};
    urn.blanks = items_count(&hash.items) - urn.first - urn.count;
    kv_draw_answer(call, &draw, &urn);
}
