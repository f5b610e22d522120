/* Idempotent producers: what XADD does for IDMP and IDMPAUTO, and the commands XCFGSET and XIDMPRECORD. */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "service/kv/types/stream/kv_stream_call.h"

struct stream_head kv_stream_head_new(const struct kv *kv)
{
    return (struct stream_head){.idmp = {.duration_s = (uint64_t)kv->settings[KV_STREAM_IDMP_DURATION],
                                         .size_max = (uint64_t)kv->settings[KV_STREAM_IDMP_SIZE]}};
}

static XXH128_hash_t hash_of_field(struct span name, struct span value)
{
    XXH3_state_t state;
    uint8_t name_size[8];
    store_u64(name_size, name.size);
    XXH3_INITSTATE(&state);
    (void)XXH3_128bits_reset(&state);
    (void)XXH3_128bits_update(&state, name.data, name.size);
    (void)XXH3_128bits_update(&state, name_size, sizeof name_size);
    (void)XXH3_128bits_update(&state, value.data, value.size);
    return XXH3_128bits_digest(&state);
}

/* The bytes must be those of Redis, so that a producer's retry is still recognised after an import or an export. */
struct span kv_stream_iid_of_fields(uint8_t iid[STREAM_AUTO_IID_SIZE], struct span fields)
{
    uint64_t sums[2] = {0}, parities[2] = {0};
    for (struct span name, value; argument_next(&fields, &name) && argument_next(&fields, &value);) {
        XXH128_hash_t hash = hash_of_field(name, value);
        sums[0] += hash.low64;
        sums[1] += hash.high64;
        parities[0] ^= hash.low64;
        parities[1] ^= hash.high64;
    }
    for (size_t half = 0; half < 2; half++)
        store_u64(iid + 8 * half, sums[half] ^ (parities[1 - half] << 1 | parities[1 - half] >> 63));
    return span_of(iid, STREAM_AUTO_IID_SIZE);
}

bool kv_stream_answer_duplicate(struct kv_call *call, struct kv_value *stream, struct span producer, struct span iid)
{
    struct stream_head head = kv_stream_head(&stream->items);
    struct stream_id id;
    if (!kv_stream_iid_find(&stream->items, &head.idmp, producer, iid, call->kv->now_ms, &id))
        return false;
    head.idmp.duplicates++;
    kv_stream_head_set(kv_value_edit(stream), &head);
    kv_value_done_quietly(stream, NULL);
    kv_stream_answer_id(call, id);
    return true;
}

void kv_stream_remember(struct kv_value *stream, struct span producer, struct stream_iid iid)
{
    struct items *row = kv_value_edit(stream);
    struct stream_head head = kv_stream_head(row);
    kv_stream_iid_put(row, &head.idmp, producer, iid);
    head.idmp.added++;
    kv_stream_head_set(row, &head);
}

void kv_stream_forget_expired(struct kv_value *stream)
{
    struct items *row = kv_value_edit(stream);
    struct stream_head head = kv_stream_head(row);
    kv_stream_iids_reclaim(row, &head.idmp, stream->kv->now_ms, head.added + head.idmp.added);
    if (head.idmp.newest_ms == 0)
        kv_stream_head_set(row, &head);
}

/* ---- XCFGSET ---- */

/* `out` is 0 until the limit has been given. */
static bool limit_read(struct kv_call *call, const char *name, int64_t max, const char *range, int64_t *out)
{
    bool repeated = *out != 0;
    if (!repeated && !kv_call_integer(call, kv_call_next(call), out))
        return false;
    if (!repeated && *out >= 1 && *out <= max)
        return true;
    kv_call_error_with(call, "ERR ", span_string(name), repeated ? " specified multiple times" : range);
    return false;
}

static bool limits_read(struct kv_call *call, int64_t *duration_s, int64_t *size_max)
{
    bool good = !kv_call_failed(call, kv_call_more(call) ? NULL : "ERR At least one parameter must be specified");
    while (good && kv_call_more(call)) {
        struct span word = kv_call_next(call);
        if (stream_option_is(call, word, "IDMP-DURATION"))
            good = limit_read(call, "IDMP-DURATION", STREAM_IDMP_DURATION_S_MAX, " must be between 1 and 86400 seconds",
                              duration_s);
        else if (stream_option_is(call, word, "IDMP-MAXSIZE"))
            good = limit_read(call, "IDMP-MAXSIZE", STREAM_IDMP_SIZE_MAX, " must be between 1 and 10000 entries",
                              size_max);
        else
            good = !kv_call_failed(call, KV_ERROR_SYNTAX);
    }
    return good;
}

void kv_xcfgset(struct kv_call *call)
{
    struct kv_value stream;
    int64_t duration_s = 0, size_max = 0;
    if (!kv_value_find(call, kv_call_next(call), TYPE_STREAM, &stream) ||
        kv_call_failed(call, stream.spot.entry == NULL ? KV_ERROR_NO_KEY : NULL) ||
        !limits_read(call, &duration_s, &size_max))
        return;
    const struct stream_head old = kv_stream_head(&stream.items);
    struct stream_head head = old;
    if (duration_s != 0)
        head.idmp.duration_s = (uint64_t)duration_s;
    if (size_max != 0)
        head.idmp.size_max = (uint64_t)size_max;
    /* Every producer may send the same limits when it starts, and that must not make the stream forget the others. */
    if (head.idmp.duration_s != old.idmp.duration_s || head.idmp.size_max != old.idmp.size_max) {
        kv_stream_iids_clear(kv_value_edit(&stream), &head.idmp);
        kv_stream_head_set(kv_value_edit(&stream), &head);
    }
    kv_value_done_quietly(&stream, NULL);
    kv_call_ok(call);
}

/* ---- XIDMPRECORD ---- */

void kv_xidmprecord(struct kv_call *call)
{
    struct span key = kv_call_next(call), producer = kv_call_next(call);
    struct stream_iid iid = {.name = kv_call_next(call)};
    struct kv_value stream;
    if (!kv_stream_id_read(call, kv_call_next(call), &iid.id) ||
        kv_call_failed(call, producer.size == 0 ? "ERR producer ID must be non-empty" : NULL) ||
        kv_call_failed(call, iid.name.size == 0 ? "ERR idempotent ID must be non-empty" : NULL) ||
        !kv_value_find(call, key, TYPE_STREAM, &stream) ||
        kv_call_failed(call, stream.spot.entry == NULL ? KV_ERROR_NO_KEY : NULL))
        return;
    struct stream_head head = kv_stream_head(&stream.items);
    struct stream_id known;
    if (kv_stream_entries(&stream.items, iid.id, iid.id).count == 0) {
        kv_call_error(call, "ERR No such message in stream");
    } else if (!kv_stream_iid_find(&stream.items, &head.idmp, producer, iid.name, call->kv->now_ms, &known)) {
        kv_stream_remember(&stream, producer, iid);
        kv_stream_forget_expired(&stream);
        kv_value_done_quietly(&stream, NULL);
        kv_call_ok(call);
    } else if (stream_id_equal(known, iid.id)) {
        kv_call_ok(call);
    } else {
        kv_call_error(call, "ERR IID already exists for this producer with a different stream ID");
    }
}
