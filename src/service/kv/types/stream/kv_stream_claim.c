/* Commands that end pending entries or hand them on: XACK, XNACK, XCLAIM, XAUTOCLAIM. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/types/stream/kv_stream_call.h"

void kv_xack(struct kv_call *call)
{
    struct kv_value stream;
    struct stream_group group;
    int64_t count = 0;
    if (!kv_value_find(call, kv_call_next(call), TYPE_STREAM, &stream) ||
        (kv_stream_group_find(&stream.items, kv_call_next(call), &group) && !kv_stream_ids_check(call)))
        return;
    for (struct stream_id id; kv_stream_id_parse(kv_call_next(call), 0, &id);) {
        struct stream_pending pending;
        if (!kv_stream_pending_find(&stream.items, group.number, id, &pending))
            continue;
        kv_stream_pending_erase(kv_value_edit(&stream), group.number, &pending);
        count++;
    }
    kv_value_done_quietly(&stream, NULL);
    kv_call_count(call, count);
}

/* ---- XNACK ---- */

enum release_mode { RELEASE_SILENT, RELEASE_FAIL, RELEASE_FATAL, RELEASE_MODES };

struct release {
    enum release_mode mode;
    struct stream_ids ids;
    int64_t deliveries; /* negative: the mode decides */
    bool forced;
};

static bool release_option_read(struct kv_call *call, struct release *release)
{
    struct span word = kv_call_next(call);
    if (stream_option_is(call, word, "IDS"))
        return kv_stream_ids_take(call, INT32_MAX, "ERR numids must be a positive integer",
                                  "ERR number of IDs doesn't match numids", &release->ids);
    if (stream_option_is(call, word, "RETRYCOUNT"))
        return kv_call_integer(call, kv_call_next(call), &release->deliveries) &&
               (release->deliveries >= 0 || !kv_call_failed(call, "ERR Invalid RETRYCOUNT value, must be >= 0"));
    if (!kv_argument_is(word, "FORCE")) {
        kv_call_error_with(call, "ERR Unrecognized XNACK option '", word, "'");
        return false;
    }
    release->forced = true;
    return true;
}

/* The ids remain as the next arguments. */
static bool release_read(struct kv_call *call, struct release *out)
{
    static const char *const modes[RELEASE_MODES] = {"SILENT", "FAIL", "FATAL"};
    *out = (struct release){.mode = (enum release_mode)kv_argument_place(kv_call_next(call), modes, RELEASE_MODES),
                            .deliveries = -1};
    if (out->mode == RELEASE_MODES)
        return !kv_call_failed(call, "ERR mode must be SILENT, FAIL, or FATAL");
    while (kv_call_more(call))
        if (!release_option_read(call, out))
            return false;
    call->rest = out->ids.words;
    return out->ids.count > 0 ? kv_stream_ids_check(call)
                              : !kv_call_failed(call, "ERR syntax error, expected IDS keyword");
}

static uint64_t deliveries_after(const struct release *release, uint64_t deliveries)
{
    if (release->deliveries >= 0)
        return (uint64_t)release->deliveries;
    return release->mode == RELEASE_FATAL ? INT64_MAX
                                          : deliveries - (release->mode == RELEASE_SILENT && deliveries > 0);
}

void kv_xnack(struct kv_call *call)
{
    struct span key = kv_call_next(call), name = kv_call_next(call);
    struct kv_value stream;
    struct stream_group group;
    struct release release;
    int64_t count = 0;
    if (!kv_value_find(call, key, TYPE_STREAM, &stream) || !kv_stream_group_need(call, &stream, name, &group) ||
        !release_read(call, &release))
        return;
    uint64_t growth = release.ids.count * (release.forced ? stream_pending_bytes(true) : STREAM_LISTED_BYTES);
    if (kv_call_failed(call, !release.forced || kv_call_may_grow(call, growth) ? NULL : KV_ERROR_MEMORY) ||
        !kv_call_room(call, growth))
        return;
    for (struct stream_id id; kv_stream_id_parse(kv_call_next(call), 0, &id);) {
        struct stream_pending pending;
        if (!kv_stream_pending_find(&stream.items, group.number, id, &pending) &&
            !(release.forced && kv_stream_entries(&stream.items, id, id).count > 0))
            continue;
        kv_stream_pending_release(kv_value_edit(&stream), group.number, id,
                                  deliveries_after(&release, pending.deliveries));
        count++;
    }
    if (count > 0)
        kv_stream_group_put(kv_value_edit(&stream), &group);
    /* Only a listed group can have blocked clients that claim. */
    (group.listed ? kv_value_done : kv_value_done_quietly)(&stream, NULL);
    kv_call_count(call, count);
}

/* ---- what XCLAIM and XAUTOCLAIM share ---- */

struct claim {
    struct kv_value stream;
    struct stream_group group;
    struct stream_consumer consumer;
    int64_t idle_ms_min;
    int64_t delivered_ms; /* that the entries get */
    int64_t deliveries;   /* the same; negative: they count on */
    bool forced, ids_only;
    uint64_t count, bytes; /* answered so far */
};

static bool number_read(struct kv_call *call, const char *error, int64_t *out)
{
    return kv_call_between(call, kv_call_next(call), INT64_MIN, INT64_MAX, error, out);
}

static bool group_find(struct kv_call *call, struct span key, struct span name, struct claim *claim)
{
    return kv_value_look(call, key, TYPE_STREAM, &claim->stream) &&
           kv_stream_group_need(call, &claim->stream, name, &claim->group);
}

/* A new consumer adds data, and so does FORCE. Without those, a claim goes on when the memory is full. */
static bool claim_may_grow(struct kv_call *call, const struct claim *claim, struct span consumer)
{
    enum { CONSUMER_BYTES = 64 }; /* beside its name, which is stored twice */
    if (call->kv->level != 0 && call->kv->level < LEVEL_SHARDS)
        return true;
    uint64_t growth = claim->forced ? call->argc * stream_pending_bytes(claim->group.listed) : 0;
    if (!kv_stream_consumer_find(&claim->stream.items, claim->group.number, consumer, &(struct stream_consumer){0}))
        growth += CONSUMER_BYTES + 2 * (uint64_t)consumer.size;
    return growth == 0 || kv_call_may_grow(call, growth) || !kv_call_failed(call, KV_ERROR_MEMORY);
}

/* Takes over and answers an entry, if it has been idle long enough or is nobody's. False when it has left the stream:
 * then it is pending no more. */
static bool take(struct kv_call *call, struct claim *claim, struct stream_pending pending)
{
    struct items *row = kv_value_edit(&claim->stream);
    struct stream_entry entry;
    if (!kv_stream_entry_find(row, pending.id, &entry)) {
        kv_stream_pending_erase(row, claim->group.number, &pending);
        return false;
    }
    if (pending.consumer != 0 && stream_ms_since(call, pending.delivered_ms) < claim->idle_ms_min)
        return true;
    if (claim->ids_only)
        kv_stream_answer_id(call, entry.id);
    else
        claim->bytes += kv_stream_answer_entry(call, entry);
    claim->count++;
    pending.consumer = claim->consumer.number;
    pending.delivered_ms = claim->delivered_ms;
    if (claim->deliveries >= 0)
        pending.deliveries = (uint64_t)claim->deliveries;
    else if (!claim->ids_only)
        pending.deliveries = stream_one_more_delivery(call->kv, pending.deliveries);
    kv_stream_pending_deliver(row, &claim->group, pending);
    return true;
}

/* Makes an array of what was answered. */
static void claim_end(struct kv_call *call, struct claim *claim)
{
    if (claim->count > 0)
        claim->consumer.active_ms = claim->consumer.seen_ms;
    kv_stream_consumer_put(kv_value_edit(&claim->stream), claim->group.number, &claim->consumer);
    if (claim->count > 0 && kv_has_redis_8(call->kv))
        kv_stream_group_put(kv_value_edit(&claim->stream), &claim->group);
    /* Blocked clients that claim must learn of an entry that becomes idle earlier than they have computed. */
    bool hastens = claim->group.listed && (claim->forced || claim->delivered_ms < call->kv->now_ms);
    (hastens ? kv_value_done : kv_value_done_quietly)(&claim->stream, NULL);
    kv_call_array_insert(call, call->reply_begin, claim->count);
}

/* ---- XCLAIM ---- */

/* A time, or how long ago it was. What is not between 1970 and now is now. */
static bool time_read(struct kv_call *call, bool ago, const char *error, int64_t *out_ms)
{
    int64_t ms, now_ms = call->kv->now_ms;
    if (!number_read(call, error, &ms))
        return false;
    *out_ms = ms < 0 || ms > now_ms ? now_ms : ago ? now_ms - ms : ms;
    return true;
}

static bool claim_option_read(struct kv_call *call, struct claim *claim, struct stream_id *last)
{
    struct span word = kv_call_next(call);
    if (stream_option_is(call, word, "IDLE"))
        return time_read(call, true, "ERR Invalid IDLE option argument for XCLAIM", &claim->delivered_ms);
    if (stream_option_is(call, word, "TIME"))
        return time_read(call, false, "ERR Invalid TIME option argument for XCLAIM", &claim->delivered_ms);
    if (stream_option_is(call, word, "RETRYCOUNT"))
        return number_read(call, "ERR Invalid RETRYCOUNT option argument for XCLAIM", &claim->deliveries);
    if (stream_option_is(call, word, "LASTID"))
        return kv_stream_id_read(call, kv_call_next(call), last);
    if (kv_argument_is(word, "FORCE")) {
        claim->forced = true;
    } else if (kv_argument_is(word, "JUSTID")) {
        claim->ids_only = true;
    } else {
        kv_call_error_with(call, "ERR Unrecognized XCLAIM option '", word, "'");
        return false;
    }
    return true;
}

/* Those behind the ids, which remain as the next arguments. */
static bool claim_options_read(struct kv_call *call, struct claim *claim)
{
    struct span ids = call->rest;
    struct stream_id id, last = STREAM_ID_MIN;
    for (struct span rest = ids, word; argument_next(&rest, &word) && kv_stream_id_parse(word, 0, &id);)
        call->rest = rest;
    while (kv_call_more(call))
        if (!claim_option_read(call, claim, &last))
            return false;
    if (stream_id_less(claim->group.delivered, last))
        claim->group.delivered = last;
    call->rest = ids;
    return true;
}

void kv_xclaim(struct kv_call *call)
{
    struct span key = kv_call_next(call), group = kv_call_next(call), consumer = kv_call_next(call);
    struct claim claim = {.delivered_ms = call->kv->now_ms, .deliveries = -1};
    if (!group_find(call, key, group, &claim) ||
        !number_read(call, "ERR Invalid min-idle-time argument for XCLAIM", &claim.idle_ms_min) ||
        !claim_options_read(call, &claim) || !claim_may_grow(call, &claim, consumer) ||
        !kv_call_room(call, call->argc * stream_pending_bytes(claim.group.listed)))
        return;
    kv_stream_group_put(kv_value_edit(&claim.stream), &claim.group);
    claim.consumer = kv_stream_consumer_meet(&claim.stream, claim.group.number, consumer);
    struct stream_id id;
    while (claim.bytes < STREAM_ANSWER_BYTES_MAX && kv_stream_id_parse(kv_call_next(call), 0, &id)) {
        struct stream_pending pending;
        if (kv_stream_pending_find(&claim.stream.items, claim.group.number, id, &pending))
            (void)take(call, &claim, pending);
        else if (claim.forced)
            (void)take(call, &claim, (struct stream_pending){.id = id, .deliveries = 1});
    }
    claim_end(call, &claim);
}

/* ---- XAUTOCLAIM ---- */

enum { USUAL_COUNT = 100, LOOKS_FOR_EACH = 10 };

static bool sweep_options_read(struct kv_call *call, struct claim *claim, int64_t *count)
{
    while (kv_call_more(call)) {
        struct span word = kv_call_next(call);
        if (kv_argument_is(word, "JUSTID"))
            claim->ids_only = true;
        else if (!stream_option_is(call, word, "COUNT"))
            return !kv_call_failed(call, KV_ERROR_SYNTAX);
        else if (!kv_call_between(call, kv_call_next(call), 1, INT64_MAX / 16, "ERR COUNT must be > 0", count))
            return false;
    }
    return true;
}

/* Claims from an id on; `gone` gets the ids, as text, of what has left the stream. Returns where to go on, or 0-0. */
static struct stream_id sweep(struct kv_call *call, struct claim *claim, struct stream_id id, uint64_t count,
                              struct items *gone)
{
    for (uint64_t looks = 0;; looks++) {
        struct stream_walk rest = kv_stream_pending(&claim->stream.items, claim->group.number, 0, id, STREAM_ID_MAX);
        struct stream_pending pending;
        char text[STREAM_ID_SIZE_MAX];
        if (!kv_stream_next_pending(&rest, &pending))
            return STREAM_ID_MIN;
        id = pending.id;
        if (looks == count * LOOKS_FOR_EACH || claim->count + items_count(gone) == count)
            return id;
        if (!take(call, claim, pending))
            items_insert(gone, items_count(gone), NULL, kv_stream_id_print(text, id));
        if (!stream_id_raise(&id))
            return STREAM_ID_MIN;
    }
}

static bool sweep_may_rewrite(struct kv_call *call, const struct claim *claim, struct stream_id first, int64_t count)
{
    if (!kv_meter_counts_rewrites(call->kv) && !kv_hold_counts(call->kv))
        return true;
    struct stream_walk pending = kv_stream_pending(&claim->stream.items, claim->group.number, 0, first, STREAM_ID_MAX);
    uint64_t looks = stream_walk_limited(pending, count * LOOKS_FOR_EACH).count; /* each finds its entry */
    if (!stream_may_hold_pending(call, &claim->stream, looks) || !kv_may_hold_places(call, &claim->stream, looks))
        return false;
    return !kv_meter_counts_rewrites(call->kv) ||
           kv_meter_allows_rewrite(call, stream_rewritten_bytes(&claim->group, pending, count));
}

void kv_xautoclaim(struct kv_call *call)
{
    struct span key = kv_call_next(call), group = kv_call_next(call), consumer = kv_call_next(call);
    struct claim claim = {.delivered_ms = call->kv->now_ms, .deliveries = -1};
    struct stream_id first;
    int64_t count = USUAL_COUNT;
    if (!number_read(call, "ERR Invalid min-idle-time argument for XAUTOCLAIM", &claim.idle_ms_min) ||
        !kv_stream_first_read(call, kv_call_next(call), &first) || !sweep_options_read(call, &claim, &count) ||
        !group_find(call, key, group, &claim) || !claim_may_grow(call, &claim, consumer) ||
        !sweep_may_rewrite(call, &claim, first, count))
        return;
    claim.consumer = kv_stream_consumer_meet(&claim.stream, claim.group.number, consumer);
    struct items gone = {.pool = &call->kv->pool};
    struct stream_id next = sweep(call, &claim, first, (uint64_t)count, &gone);
    claim_end(call, &claim);

    size_t end = kv_answer_position(call);
    kv_call_array(call, 3);
    kv_stream_answer_id(call, next);
    kv_answer_insert_head(call, call->reply_begin, end);
    kv_call_array(call, items_count(&gone));
    struct items_cursor cursor = items_from(&gone, 0);
    for (struct item item; items_next(&cursor, &item);)
        kv_call_bulk(call, item.value);
    items_clear(&gone);
}
