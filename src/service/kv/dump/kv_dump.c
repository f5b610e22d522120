/* DUMP: a value in the plainest encoding that Redis 7.0 loads. A hash with fields that expire has none, and is written
 * for Valkey 9. Neither has a stream with released entries or idempotent producers, which is written for Redis 8.8. */
#include "service/kv/dump/kv_dump.h"

#include "service/kv/dump/rdb_queue.h"
#include "service/kv/dump/rdb_stream.h"
#include "service/kv/types/hash/kv_hash.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/types/set/kv_set.h"
#include "service/kv/types/zset/kv_zset.h"

enum { DUMP_BYTES_MAX = 1 << 30 };
#define ERROR_TOO_LARGE_TO_DUMP "ERR value is too large for DUMP: the limit is 1 GiB"

static void write_list(struct rdb_writer *writer, const struct kv_value *list)
{
    struct items_cursor cursor = items_from(&list->items, 0);
    rdb_write_length(writer, items_count(&list->items));
    for (struct item item; items_next(&cursor, &item);)
        rdb_write_string(writer, item.value);
}

static void write_set(struct rdb_writer *writer, const struct kv_value *set)
{
    struct kv_set_cursor cursor = kv_set_from(set, 0);
    rdb_write_length(writer, kv_set_count(set));
    for (struct span member; kv_set_next(&cursor, &member);)
        rdb_write_string(writer, member);
}

static void write_zset(struct rdb_writer *writer, const struct kv_value *zset)
{
    struct items_cursor cursor = items_from(&zset->items, 0);
    rdb_write_length(writer, kv_zset_count(zset));
    for (struct kv_scored scored; kv_zset_next(zset, &cursor, &scored);) {
        uint64_t bits;
        memcpy(&bits, &scored.score, sizeof bits);
        rdb_write_string(writer, scored.member);
        rdb_write_unsigned(writer, bits, 8);
    }
}

static void write_hash(struct rdb_writer *writer, const struct kv_value *hash, bool timed, struct kv_lead lead)
{
    struct items_cursor cursor = kv_hash_walk(hash);
    rdb_write_length(writer, kv_hash_count(hash));
    for (struct kv_field field; kv_hash_next(hash, &cursor, &field);) {
        rdb_write_string(writer, field.name);
        rdb_write_string(writer, field.value);
        if (timed)
            rdb_write_unsigned(
                writer,
                field.deadline_ms == KV_NEVER ? UINT64_MAX : (uint64_t)kv_lead_to_clock_ms(lead, field.deadline_ms), 8);
    }
}

/* The deadlines of fields are written less that lead. */
static void write_payload(struct rdb_writer *writer, const struct kv_value *value, int64_t now_ms, struct kv_lead lead)
{
    static const uint8_t tags[TYPE_COUNT] = {
        [TYPE_STRING] = RDB_STRING, [TYPE_LIST] = RDB_LIST, [TYPE_SET] = RDB_SET,
        [TYPE_ZSET] = RDB_ZSET,     [TYPE_HASH] = RDB_HASH, [TYPE_QUEUE] = RDB_QUEUE,
    };
    size_t begin = rdb_write_position(writer);
    bool timed = kv_value_first_deadline_ms(&value->items, value->type, value->encoding) != KV_NEVER;
    unsigned tag = value->type == TYPE_STREAM ? rdb_stream_tag(&value->items)
                   : timed                    ? RDB_HASH_TIMED
                                              : tags[value->type];
    rdb_write_unsigned(writer, tag, 1);
    switch (value->type) {
    case TYPE_STRING:
        rdb_write_string(writer, entry_string(value->kv, value->spot.entry));
        break;
    case TYPE_LIST:
        write_list(writer, value);
        break;
    case TYPE_SET:
        write_set(writer, value);
        break;
    case TYPE_ZSET:
        write_zset(writer, value);
        break;
    case TYPE_HASH:
        write_hash(writer, value, timed, lead);
        break;
    case TYPE_STREAM:
        rdb_write_stream(writer, &value->items, tag, now_ms, begin + DUMP_BYTES_MAX);
        break;
    case TYPE_QUEUE:
        rdb_write_queue(writer, &value->items);
        break;
    case TYPE_COUNT:
        break;
    }
    rdb_write_trailer(writer, begin,
                      timed                 ? RDB_VERSION_VALKEY
                      : tag == RDB_STREAM_5 ? RDB_VERSION_ARRAYS
                                            : RDB_VERSION_WRITTEN);
}

/* A string or a long payload is only measured at first, since it is written only where the answer is built. */
static void answer_payload(struct kv_call *call, const struct kv_value *value)
{
    enum { SHORT_BYTES_MAX = 2 << 20, FRAME_BYTES = 256 };
    struct buffer payload = {.heap = call->kv->heap};
    uint64_t guess = items_bytes(&value->items) + FRAME_BYTES;
    bool is_short = value->type != TYPE_STRING && guess < SHORT_BYTES_MAX && buffer_reserve(&payload, guess);
    struct rdb_writer first = {.out = is_short ? &payload : NULL, .size_max = SHORT_BYTES_MAX};
    write_payload(&first, value, call->kv->now_ms, call->kv->lead);
    char digits[NUMBER_INTEGER_SIZE_MAX];
    size_t size = rdb_write_position(&first);
    struct span length = span_of(digits, number_print_u64(digits, size));
    if (!kv_call_failed(call, first.failed            ? KV_ERROR_MEMORY
                              : size > DUMP_BYTES_MAX ? ERROR_TOO_LARGE_TO_DUMP
                                                      : NULL) &&
        !kv_answer_skips(call, strlen("$\r\n\r\n") + length.size + size)) {
        struct item_usage usage = call->kv->pool.usage; /* only this member does what follows */
        struct rdb_writer writer = {.out = call->reply};
        rdb_write_bytes(&writer, span_string("$"));
        rdb_write_bytes(&writer, length);
        rdb_write_bytes(&writer, span_string("\r\n"));
        if (first.out != NULL)
            rdb_write_bytes(&writer, buffer_span(&payload));
        else
            write_payload(&writer, value, call->kv->now_ms, call->kv->lead);
        rdb_write_bytes(&writer, span_string("\r\n"));
        call->kv->pool.usage = usage;
        (void)kv_call_failed(call, writer.failed ? KV_ERROR_MEMORY : NULL);
    }
    buffer_free(&payload);
}

/* False: there is none, or all its fields have expired. */
static bool value_at(struct kv *kv, const struct spot *spot, struct kv_value *out)
{
    *out = kv_value_at(kv, spot, spot->entry != NULL ? spot->entry->type : TYPE_STRING);
    return spot->entry != NULL && (out->type != TYPE_HASH || kv_hash_count(out) > 0);
}

bool kv_dump_append(struct kv *kv, const struct spot *spot, struct buffer *out)
{
    struct rdb_writer writer = {.out = out};
    struct kv_value value;
    kv_work(kv, kv_store_charge(kv, spot->entry) / 4);
    if (value_at(kv, spot, &value))
        write_payload(&writer, &value, kv->now_ms, (struct kv_lead){0});
    return !writer.failed;
}

void kv_dump(struct kv_call *call)
{
    struct spot spot = kv_call_look(call);
    struct kv_value value;
    kv_work(call->kv, kv_store_charge(call->kv, spot.entry) / 4);
    if (!value_at(call->kv, &spot, &value))
        kv_call_null(call);
    else if (items_bytes(&value.items) > DUMP_BYTES_MAX)
        kv_call_error(call, ERROR_TOO_LARGE_TO_DUMP);
    else
        answer_payload(call, &value);
}
