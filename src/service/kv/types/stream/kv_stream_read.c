/* Commands that read entries: XLEN, XRANGE, XREVRANGE, XREAD, XREADGROUP. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_bound.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/types/stream/kv_stream_call.h"
#include "service/kv/types/stream/stream_caps.h"

void kv_xlen(struct kv_call *call)
{
    struct kv_value stream;
    if (kv_value_look(call, kv_call_next(call), TYPE_STREAM, &stream))
        kv_call_count(call, (int64_t)kv_stream_length(&stream.items));
}

static void answer_range(struct kv_call *call, bool backwards)
{
    struct span key = kv_call_next(call), from = kv_call_next(call), to = kv_call_next(call);
    struct stream_id first, last;
    struct kv_value stream;
    int64_t count = INT64_MAX;
    if (!kv_stream_first_read(call, backwards ? to : from, &first) ||
        !kv_stream_last_read(call, backwards ? from : to, &last))
        return;
    while (kv_call_more(call))
        if (kv_call_failed(call, stream_option_is(call, kv_call_next(call), "COUNT") ? NULL : KV_ERROR_SYNTAX) ||
            !kv_call_integer(call, kv_call_next(call), &count))
            return;
    if (!kv_value_look(call, key, TYPE_STREAM, &stream))
        return;
    struct stream_walk entries = kv_stream_entries(&stream.items, first, last);
    entries = stream_walk_limited(backwards ? stream_walk_reversed(entries) : entries, count);
    if (count <= 0 && stream.spot.entry != NULL)
        kv_call_null_array(call);
    else if (stream_may_hold(call, &stream, entries))
        kv_stream_answer_entries(call, entries);
}

void kv_xrange(struct kv_call *call)
{
    answer_range(call, false);
}

void kv_xrevrange(struct kv_call *call)
{
    answer_range(call, true);
}

/* ---- XREAD and XREADGROUP: arguments ---- */

struct reading {
    bool grouped, blocks, no_ack, claims;
    struct span group, consumer; /* no data: not given */
    int64_t count, timeout_ms, idle_ms_min;
    struct span keys, ids; /* for argument_next; the ids end the command */
    uint32_t key_count;
    uint64_t bytes, bytes_max; /* answered so far; no more entries follow beyond the second */
    struct stream_caps caps;
};

/* What follows STREAMS. */
static bool streams_read(struct kv_call *call, struct reading *reading)
{
    uint32_t count = 0;
    reading->keys = reading->ids = call->rest;
    for (struct span word; argument_next(&call->rest, &word);)
        if (++count % 2 == 0)
            (void)argument_next(&reading->ids, &word);
    reading->key_count = count / 2;
    if (count % 2 != 0)
        kv_call_error_named(call, "ERR Unbalanced '",
                            reading->grouped
                                ? "' list of streams: for each stream key an ID or '>' must be specified."
                                : "' list of streams: for each stream key an ID or '$' must be specified.");
    return count % 2 == 0;
}

static bool needs_group(struct kv_call *call, const struct reading *reading, const char *option)
{
    if (!reading->grouped)
        kv_call_error_with(call, "ERR The ", span_string(option),
                           " option is only supported by XREADGROUP. You called XREAD instead.");
    return reading->grouped;
}

static bool claim_read(struct kv_call *call, struct reading *reading)
{
    reading->claims = true;
    return needs_group(call, reading, "CLAIM") &&
           kv_call_between(call, kv_call_next(call), INT64_MIN, INT64_MAX,
                           "ERR min-idle-time is not an integer or out of range", &reading->idle_ms_min) &&
           (reading->idle_ms_min >= 0 || !kv_call_failed(call, "ERR min-idle-time must be a positive integer"));
}

static bool cap_read(struct kv_call *call, const char *error, int64_t *out)
{
    return kv_call_integer(call, kv_call_next(call), out) && !kv_call_failed(call, *out <= 0 ? error : NULL);
}

/* The caps also bound the count for each stream, from which the room for pending entries is reckoned. */
static bool caps_check(struct kv_call *call, struct reading *reading)
{
    enum { ENTRY_SIZE_MIN = 16 };
    struct stream_caps caps = reading->caps;
    if (caps.count_max > 0 && caps.count_max < reading->count)
        return !kv_call_failed(call, "ERR MAXCOUNT must be greater than or equal to COUNT");
    if (reading->count <= 0 && caps.count_max > 0)
        reading->count = caps.count_max;
    if (caps.size_max > 0 && (reading->count <= 0 || reading->count > caps.size_max / ENTRY_SIZE_MIN))
        reading->count = caps.size_max / ENTRY_SIZE_MIN + 1;
    return true;
}

static bool option_read(struct kv_call *call, struct reading *reading)
{
    struct span word = kv_call_next(call);
    if (stream_option_is(call, word, "STREAMS"))
        return streams_read(call, reading);
    if (stream_option_is(call, word, "COUNT"))
        return kv_call_integer(call, kv_call_next(call), &reading->count);
    if (stream_option_is(call, word, "BLOCK")) {
        reading->blocks = true;
        return kv_wait_milliseconds(call, kv_call_next(call), &reading->timeout_ms);
    }
    if (kv_argument_is(word, "NOACK")) {
        reading->no_ack = true;
        return needs_group(call, reading, "NOACK");
    }
    if (kv_argument_is(word, "GROUP") && argument_next(&call->rest, &reading->group) &&
        argument_next(&call->rest, &reading->consumer))
        return needs_group(call, reading, "GROUP");
    if (stream_option_is(call, word, "CLAIM") && kv_has_redis_8(call->kv))
        return claim_read(call, reading);
    if (stream_option_is(call, word, "MAXCOUNT") && kv_has_redis_8_10(call->kv))
        return cap_read(call, "ERR MAXCOUNT must be a positive integer", &reading->caps.count_max);
    if (stream_option_is(call, word, "MAXSIZE") && kv_has_redis_8_10(call->kv))
        return cap_read(call, "ERR MAXSIZE must be a positive integer", &reading->caps.size_max);
    return !kv_call_failed(call, KV_ERROR_SYNTAX);
}

/* One of the streams that are read. */
struct source {
    struct kv_value stream;
    struct stream_group group;
    struct stream_id behind;
    bool again; /* what the consumer has pending is asked for */
};

#define MEANINGLESS(sign)                                                                                              \
    "ERR The " sign " ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer "  \
    "by specifying a proper ID, or use the > ID to get new messages. The " sign " ID would just return an empty "      \
    "result set."

static const char *group_position(struct source *source, struct span id)
{
    source->again = !kv_argument_is(id, ">");
    source->behind = source->group.delivered;
    if (!source->again || kv_stream_id_parse(id, 0, &source->behind))
        return NULL;
    return kv_argument_is(id, "$") ? MEANINGLESS("$") : kv_argument_is(id, "+") ? MEANINGLESS("+") : STREAM_ERROR_ID;
}

static struct stream_id before_newest(const struct items *row)
{
    struct stream_walk entries = stream_walk_reversed(kv_stream_entries(row, STREAM_ID_MIN, STREAM_ID_MAX));
    struct stream_entry newest;
    return kv_stream_next_entry(&entries, &newest) && stream_id_lower(&newest.id) ? newest.id : STREAM_ID_MIN;
}

static const char *own_position(struct source *source, struct span id)
{
    if (kv_argument_is(id, "$"))
        source->behind = kv_stream_head(&source->stream.items).last;
    else if (kv_argument_is(id, "+"))
        source->behind = before_newest(&source->stream.items);
    else if (kv_argument_is(id, ">"))
        return "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.";
    else if (!kv_stream_id_parse(id, 0, &source->behind))
        return STREAM_ERROR_ID;
    return NULL;
}

/* Takes a key and its id off a reading. False at their end, and after an answered error. */
static bool source_next(struct kv_call *call, struct reading *rest, struct source *out)
{
    struct span key, id;
    *out = (struct source){0};
    if (!argument_next(&rest->ids, &id) || !argument_next(&rest->keys, &key) ||
        !kv_value_find(call, key, TYPE_STREAM, &out->stream))
        return false;
    if (rest->grouped && !kv_stream_group_need(call, &out->stream, rest->group, &out->group))
        return false;
    if (kv_call_failed(call, rest->grouped ? group_position(out, id) : own_position(out, id)))
        return false;
    rest->claims &= !out->again; /* as in Redis, also for the streams after this one */
    return true;
}

static struct stream_walk entries_behind(const struct source *source, int64_t count)
{
    struct stream_id first = source->behind;
    if (!stream_id_raise(&first))
        return (struct stream_walk){0};
    return stream_walk_limited(kv_stream_entries(&source->stream.items, first, STREAM_ID_MAX), count);
}

/* The pending entries that may be delivered again. */
static struct stream_walk pending_in_reach(const struct reading *reading, const struct source *source)
{
    const struct items *row = &source->stream.items;
    struct stream_consumer consumer;
    if (reading->claims)
        return kv_stream_pending(row, source->group.number, 0, STREAM_ID_MIN, STREAM_ID_MAX);
    if (source->again && kv_stream_consumer_find(row, source->group.number, reading->consumer, &consumer))
        return kv_stream_pending(row, source->group.number, consumer.number, source->behind, STREAM_ID_MAX);
    return (struct stream_walk){0};
}

/* A stream that fills its group must still be consumed. So a reading whose pending entries can never have room gets
 * only as many as fit into the margin above the bound. False: it stays as it is. */
static bool shorten_in_full_group(struct kv_call *call, struct reading *reading, uint64_t growth)
{
    struct kv *kv = call->kv;
    uint64_t margin = kv->memory.bound / 16;
    bool fits_disk = kv->memory.disk == 0 || kv->bytes + growth <= kv->memory.disk;
    if (growth <= margin || (kv->level != 0 && kv->level < LEVEL_ROUTE_RESULTS) || kv_meter_has_room(kv, growth) ||
        (fits_disk && kv_bound_may_grow(kv, kv_bytes_in_memory(kv) + growth, true)))
        return false;
    int64_t count = (int64_t)(margin / stream_pending_bytes(true) / reading->key_count) + 1;
    if (reading->count > 0 && reading->count <= count)
        return false;
    reading->count = count;
    return true;
}

/* Their entries may lie anywhere. */
static bool may_hold_pending(struct kv_call *call, const struct reading *reading, const struct source *source)
{
    uint64_t count = stream_walk_limited(pending_in_reach(reading, source), reading->count).count;
    return stream_may_hold_pending(call, &source->stream, count) && kv_may_hold_places(call, &source->stream, count);
}

/* Finds all that can fail, the room for consumers and pending entries too. */
static bool sources_check(struct kv_call *call, struct reading *reading)
{
    struct reading rest = *reading;
    uint64_t growth = 0, rewritten = 0;
    for (uint32_t i = 0; i < rest.key_count; i++) {
        struct source source;
        if (!source_next(call, &rest, &source))
            return false;
        kv_call_looked(call, &source.stream.spot);
        growth += 2 * rest.consumer.size;
        if (rest.grouped && !rest.no_ack && !source.again)
            growth += entries_behind(&source, rest.count).count *
                      stream_pending_bytes(rest.claims || source.group.listed);
        if (rest.claims && !source.group.listed)
            growth +=
                kv_stream_pending(&source.stream.items, source.group.number, 0, STREAM_ID_MIN, STREAM_ID_MAX).count *
                STREAM_PENDING_BYTES;
        if (kv_hold_counts(call->kv) && !may_hold_pending(call, &rest, &source))
            return false;
        if (kv_meter_counts_rewrites(call->kv))
            rewritten += stream_rewritten_bytes(&source.group, pending_in_reach(&rest, &source), rest.count);
    }
    if (rest.grouped && shorten_in_full_group(call, reading, growth))
        return sources_check(call, reading);
    if (rewritten > 0 && !kv_meter_allows_rewrite(call, rewritten))
        return false;
    if (growth > 0 && !kv_call_may_grow(call, growth))
        return !kv_call_failed(call, KV_ERROR_MEMORY);
    return kv_call_room(call, growth);
}

/* It changes nothing that a client can see, so it may come before the command knows whether its answer fits. */
static void prepare_claims(struct kv_call *call, struct reading rest)
{
    for (struct source source; rest.claims && source_next(call, &rest, &source) && rest.claims;)
        kv_stream_idle_prepare(&source.stream, &source.group);
}

/* ---- entries; each of these returns how many of the stream have been answered, with the `count` before it ---- */

static bool wants_more(const struct reading *reading, uint64_t count)
{
    return reading->bytes < reading->bytes_max && (reading->count <= 0 || count < (uint64_t)reading->count) &&
           !stream_caps_are_reached(&reading->caps);
}

/* The answer has grown from that position on, by so many entries. */
static void note_answered(struct kv_call *call, struct reading *reading, size_t begin, int count)
{
    reading->caps.count += count;
    reading->caps.size += (int64_t)(kv_answer_position(call) - begin);
}

static void answer_new(struct kv_call *call, struct reading *reading, struct stream_entry entry)
{
    size_t begin = kv_answer_position(call);
    reading->bytes += reading->claims ? kv_stream_answer_claimed(call, entry, 0, 0)
                                      : kv_stream_answer_entry(call, entry);
    note_answered(call, reading, begin, 1);
}

static uint64_t answer_plain(struct kv_call *call, struct reading *reading, const struct source *source, uint64_t count)
{
    struct stream_walk entries = entries_behind(source, 0);
    for (struct stream_entry entry; wants_more(reading, count) && kv_stream_next_entry(&entries, &entry); count++)
        answer_new(call, reading, entry);
    return count;
}

static void deliver_pending(struct source *source, struct stream_pending pending, uint64_t consumer)
{
    const struct kv *kv = source->stream.kv;
    pending.consumer = consumer;
    pending.delivered_ms = kv->now_ms;
    pending.deliveries = stream_one_more_delivery(kv, pending.deliveries);
    kv_stream_pending_deliver(kv_value_edit(&source->stream), &source->group, pending);
}

/* Without a consumer it only answers. */
static uint64_t deliver_idle(struct kv_call *call, struct reading *reading, struct source *source, uint64_t consumer)
{
    struct stream_idle idle = kv_stream_idle(&source->stream, source->group.number, reading->idle_ms_min);
    struct stream_pending pending;
    struct stream_entry entry;
    uint64_t count = 0;
    for (; wants_more(reading, count) && kv_stream_next_idle(&idle, consumer != 0, &pending, &entry); count++) {
        size_t begin = kv_answer_position(call);
        reading->bytes += kv_stream_answer_claimed(call, entry, stream_ms_since(call, pending.delivered_ms),
                                                   pending.deliveries);
        note_answered(call, reading, begin, 1);
        if (consumer != 0)
            deliver_pending(source, pending, consumer);
    }
    return count;
}

static uint64_t deliver_new(struct kv_call *call, struct reading *reading, struct source *source, uint64_t consumer,
                            uint64_t count)
{
    struct items *row = kv_value_edit(&source->stream);
    for (bool counting = false; wants_more(reading, count); count++) {
        struct stream_walk entries = entries_behind(source, 0);
        struct stream_entry entry;
        if (!kv_stream_next_entry(&entries, &entry))
            break;
        answer_new(call, reading, entry);
        source->behind = entry.id;
        kv_stream_group_advance(call->kv, row, &source->group, entry.id, &counting);
        if (!reading->no_ack)
            deliver_pending(source, (struct stream_pending){.id = entry.id}, consumer);
    }
    return count;
}

static uint64_t deliver_again(struct kv_call *call, struct reading *reading, struct source *source, uint64_t consumer)
{
    struct items *row = kv_value_edit(&source->stream);
    uint64_t count = 0, group = source->group.number;
    for (struct stream_id id = source->behind; wants_more(reading, count) && stream_id_raise(&id); count++) {
        struct stream_walk owned = kv_stream_pending(row, group, consumer, id, STREAM_ID_MAX);
        struct stream_pending pending;
        struct stream_entry entry;
        if (!kv_stream_next_pending(&owned, &pending))
            break;
        id = pending.id;
        size_t begin = kv_answer_position(call);
        reading->bytes += STREAM_PENDING_BYTES;
        if (kv_stream_entry_find(row, id, &entry)) {
            reading->bytes += kv_stream_answer_entry(call, entry);
            deliver_pending(source, pending, consumer);
        } else {
            kv_call_array(call, 2);
            kv_stream_answer_id(call, id);
            kv_call_null_array(call);
        }
        note_answered(call, reading, begin, 1);
    }
    return count;
}

static uint64_t deliver(struct kv_call *call, struct reading *reading, struct source *source)
{
    struct stream_consumer consumer = kv_stream_consumer_meet(&source->stream, source->group.number, reading->consumer);
    uint64_t claimed = reading->claims ? deliver_idle(call, reading, source, consumer.number) : 0;
    uint64_t count = source->again ? deliver_again(call, reading, source, consumer.number)
                                   : deliver_new(call, reading, source, consumer.number, claimed);
    if (count > 0 && (!source->again || kv_has_redis_8(call->kv)))
        kv_stream_group_put(kv_value_edit(&source->stream), &source->group);
    if (claimed > 0 || (count > 0 && !source->again && !reading->no_ack))
        consumer.active_ms = consumer.seen_ms;
    kv_stream_consumer_put(kv_value_edit(&source->stream), source->group.number, &consumer);
    kv_value_done_quietly(&source->stream, NULL);
    return count;
}

/* ---- the whole ---- */

enum { FRAMING_MAX = 64 }; /* around the entries of one stream, or of an entry that was deleted */

/* False when there is nothing to say of it. */
static bool answer_source(struct kv_call *call, struct reading *reading, struct source *source)
{
    size_t before = kv_answer_position(call);
    if (!call->resp3)
        kv_call_array(call, 2);
    kv_call_bulk(call, source->stream.spot.key);
    size_t begin = kv_answer_position(call);
    note_answered(call, reading, before, 0);
    uint64_t count = reading->grouped ? deliver(call, reading, source) : answer_plain(call, reading, source, 0);
    if (kv_hold_counts(call->kv))
        kv_hold_count_bytes(call->kv, &source->stream.spot, kv_answer_position(call) - begin);
    if (count == 0 && !source->again) {
        kv_answer_cut(call, before);
        reading->caps.size -= (int64_t)(begin - before);
        return false;
    }
    size_t end = kv_answer_position(call);
    kv_call_array_insert(call, begin, count);
    note_answered(call, reading, end, 0);
    return true;
}

static bool answer_sources(struct kv_call *call, struct reading rest)
{
    uint64_t count = 0;
    for (struct source source; !stream_caps_are_reached(&rest.caps) && source_next(call, &rest, &source);)
        count += answer_source(call, &rest, &source);
    if (count == 0)
        return false;
    size_t end = kv_answer_position(call);
    (void)(call->resp3 ? reply_map(call->reply, count) : reply_array(call->reply, count));
    kv_answer_insert_head(call, call->reply_begin, end);
    return true;
}

static void rehearse_pending(struct kv_call *call, struct reading *reading, struct source *source)
{
    const struct items *row = &source->stream.items;
    struct stream_consumer consumer;
    struct stream_id first = source->behind;
    struct stream_pending pending;
    struct stream_entry entry;
    if (!kv_stream_consumer_find(row, source->group.number, reading->consumer, &consumer) || !stream_id_raise(&first))
        return;
    struct stream_walk owned = kv_stream_pending(row, source->group.number, consumer.number, first, STREAM_ID_MAX);
    for (uint64_t count = 0; wants_more(reading, count) && kv_stream_next_pending(&owned, &pending); count++) {
        if (kv_stream_entry_find(row, pending.id, &entry))
            answer_new(call, reading, entry);
        else
            (void)kv_answer_skips(call, FRAMING_MAX);
    }
}

/* Measures what XREADGROUP would answer, a little generously. */
static void rehearse_sources(struct kv_call *call, const void *reading)
{
    struct reading rest = *(const struct reading *)reading;
    for (struct source source; source_next(call, &rest, &source);) {
        (void)kv_answer_skips(call, FRAMING_MAX + source.stream.spot.key.size);
        if (source.again)
            rehearse_pending(call, &rest, &source);
        else
            (void)answer_plain(call, &rest, &source, rest.claims ? deliver_idle(call, &rest, &source, 0) : 0);
    }
}

/* This XREAD with the ids that "$" and "+" mean now. False when the heap is full. */
static bool command_with_ids(struct kv_call *call, struct reading rest, struct buffer *out)
{
    bool room = buffer_append(out, call->command->whole.data, call->command->whole.size - rest.ids.size);
    for (struct source source; room && source_next(call, &rest, &source);) {
        char text[STREAM_ID_SIZE_MAX];
        room = command_argument(out, kv_stream_id_print(text, source.behind));
    }
    if (room)
        command_end(out, 0);
    return room;
}

/* When the first pending entry of these streams can be claimed; 0: never, unless a stream changes. */
static int64_t claim_time_ms(struct kv_call *call, struct reading rest)
{
    int64_t first_ms = KV_NEVER;
    for (struct source source; rest.claims && source_next(call, &rest, &source);) {
        int64_t at_ms = kv_stream_idle_at_ms(&source.stream.items, source.group.number, rest.idle_ms_min);
        first_ms = at_ms < first_ms ? at_ms : first_ms;
    }
    return first_ms == KV_NEVER ? 0 : first_ms;
}

static void wait_for_entries(struct kv_call *call, const struct reading *reading)
{
    struct buffer command = {.heap = call->kv->heap};
    bool room = reading->grouped || command_with_ids(call, *reading, &command);
    struct kv_wait wait = {.keys = reading->keys,
                           .count = reading->key_count,
                           .type = TYPE_STREAM,
                           .timeout_ms = reading->timeout_ms,
                           .retry_at_ms = claim_time_ms(call, *reading),
                           .command = buffer_span(&command),
                           .needs_key = reading->grouped};
    if (!room)
        kv_call_error(call, KV_ERROR_MEMORY);
    else if (!kv_wait(call, &wait))
        kv_call_null_array(call);
    buffer_free(&command);
}

enum { LATE_WAITER_ENTRIES = 16, SERVING_STEPS_MAX = 10000000 };

/* One write can wake any number of readers, each for all of its entries. A group with a grant has LEVEL_BOUNDS. */
static bool has_served_much(const struct kv *kv)
{
    return kv->waiting.serving && kv->memory.share != 0 &&
           kv->pool.usage.work - kv->waiting.work_before > SERVING_STEPS_MAX;
}

static void read_streams(struct kv_call *call, bool grouped)
{
    /* A reader comes back for the rest, so in a large group it gets less instead of an error. */
    uint64_t held_max = kv_hold_limit(call->kv) / 2;
    struct reading reading = {.grouped = grouped, .bytes_max = STREAM_ANSWER_BYTES_MAX};
    if (held_max != 0 && held_max < reading.bytes_max)
        reading.bytes_max = held_max;
    while (reading.key_count == 0)
        if (!option_read(call, &reading))
            return;
    if (grouped && reading.group.data == NULL) {
        kv_call_error(call, "ERR Missing GROUP option for XREADGROUP");
        return;
    }
    if (!caps_check(call, &reading))
        return;
    if (!grouped && has_served_much(call->kv) && (reading.count <= 0 || reading.count > LATE_WAITER_ENTRIES))
        reading.count = LATE_WAITER_ENTRIES;
    if (!sources_check(call, &reading))
        return;
    prepare_claims(call, reading);
    if ((grouped && !kv_answer_will_fit(call, rehearse_sources, &reading)) || answer_sources(call, reading))
        return;
    if (reading.blocks)
        wait_for_entries(call, &reading);
    else
        kv_call_null_array(call);
}

void kv_xread(struct kv_call *call)
{
    read_streams(call, false);
}

void kv_xreadgroup(struct kv_call *call)
{
    read_streams(call, true);
}
