/* Commands that describe a stream and its groups: XPENDING, XINFO. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/types/stream/kv_stream_call.h"

static struct stream_walk all_pending(const struct items *row, uint64_t group, uint64_t consumer)
{
    return kv_stream_pending(row, group, consumer, STREAM_ID_MIN, STREAM_ID_MAX);
}

/* With the name of its consumer, unless the group is 0. */
static void answer_pending(struct kv_call *call, const struct items *row, uint64_t group,
                           const struct stream_pending *pending, int64_t ms)
{
    kv_call_array(call, group != 0 ? 4 : 3);
    kv_stream_answer_id(call, pending->id);
    if (group != 0)
        kv_call_bulk(call,
                     pending->consumer != 0 ? kv_stream_consumer_name(row, group, pending->consumer) : span_string(""));
    kv_call_count(call, ms);
    kv_call_count(call, (int64_t)pending->deliveries);
}

/* ---- XPENDING ---- */

static void answer_first_id(struct kv_call *call, struct stream_walk walk)
{
    struct stream_pending pending;
    if (kv_stream_next_pending(&walk, &pending))
        kv_stream_answer_id(call, pending.id);
    else
        kv_call_null(call);
}

static void answer_owners(struct kv_call *call, const struct items *row, uint64_t group)
{
    struct stream_walk consumers = kv_stream_consumers(row, group);
    size_t begin = kv_answer_position(call), count = 0;
    for (struct stream_consumer consumer; kv_stream_next_consumer(&consumers, &consumer);) {
        uint64_t owned = all_pending(row, group, consumer.number).count;
        char digits[NUMBER_INTEGER_SIZE_MAX];
        if (owned == 0)
            continue;
        kv_call_array(call, 2);
        kv_call_bulk(call, consumer.name);
        kv_call_bulk(call, span_of(digits, number_print_u64(digits, owned)));
        count++;
    }
    kv_call_array_insert(call, begin, count);
}

static void answer_summary(struct kv_call *call, const struct items *row, uint64_t group)
{
    struct stream_walk pending = all_pending(row, group, 0);
    kv_call_array(call, 4);
    kv_call_count(call, (int64_t)pending.count);
    answer_first_id(call, pending);
    answer_first_id(call, stream_walk_reversed(pending));
    if (pending.count > 0)
        answer_owners(call, row, group);
    else
        kv_call_null_array(call);
}

/* [IDLE ms] first last count [consumer] */
struct selection {
    int64_t idle_ms_min, count;
    struct stream_id first, last;
    bool of_one;
    struct span consumer;
};

static bool selection_read(struct kv_call *call, struct selection *out)
{
    if (call->argc < 5 || call->argc > 8)
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    struct span first = kv_call_next(call);
    if (kv_argument_is(first, "IDLE")) {
        if (!kv_call_integer(call, kv_call_next(call), &out->idle_ms_min) ||
            kv_call_failed(call, call->argc < 7 ? KV_ERROR_SYNTAX : NULL))
            return false;
        first = kv_call_next(call);
    }
    struct span last = kv_call_next(call), count = kv_call_next(call);
    out->of_one = argument_next(&call->rest, &out->consumer);
    return kv_call_integer(call, count, &out->count) && kv_stream_first_read(call, first, &out->first) &&
           kv_stream_last_read(call, last, &out->last);
}

static void answer_selection(struct kv_call *call, const struct kv_value *stream, uint64_t group,
                             const struct selection *selection)
{
    const struct items *row = &stream->items;
    struct stream_consumer consumer = {0};
    struct stream_walk walk = {0};
    int64_t count = 0;
    if (!selection->of_one || kv_stream_consumer_find(row, group, selection->consumer, &consumer))
        walk = kv_stream_pending(row, group, consumer.number, selection->first, selection->last);
    for (struct stream_pending pending; count < selection->count && kv_stream_next_pending(&walk, &pending);) {
        if (!kv_may_hold_bytes(call, stream, STREAM_PENDING_BYTES))
            return;
        bool released = pending.consumer == 0;
        int64_t idle_ms = released ? -1 : stream_ms_since(call, pending.delivered_ms);
        if (!released && idle_ms < selection->idle_ms_min)
            continue;
        answer_pending(call, row, group, &pending, idle_ms);
        count++;
    }
    kv_call_array_insert(call, call->reply_begin, (uint64_t)count);
}

void kv_xpending(struct kv_call *call)
{
    struct span key = kv_call_next(call), name = kv_call_next(call);
    struct selection selection = {0};
    struct kv_value stream;
    struct stream_group group;
    bool selects = kv_call_more(call);
    if ((selects && !selection_read(call, &selection)) || !kv_value_look(call, key, TYPE_STREAM, &stream) ||
        !kv_stream_group_need(call, &stream, name, &group))
        return;
    if (selects)
        answer_selection(call, &stream, group.number, &selection);
    else
        answer_summary(call, &stream.items, group.number);
}

/* ---- XINFO ---- */

/* Answers the key of a pair; returns the call, for its value. */
static struct kv_call *pair(struct kv_call *call, const char *key)
{
    kv_call_bulk(call, span_string(key));
    return call;
}

static void answer_if_known(struct kv_call *call, bool known, int64_t number)
{
    if (known)
        kv_call_count(call, number);
    else
        kv_call_null(call);
}

/* Three pairs. */
static void answer_progress(struct kv_call *call, const struct items *row, struct stream_group *group)
{
    int64_t lag;
    kv_stream_group_renew(call, row, group);
    bool known = kv_stream_lag(call, row, group, &lag);
    kv_stream_answer_id(pair(call, "last-delivered-id"), group->delivered);
    answer_if_known(pair(call, "entries-read"), group->read != STREAM_UNKNOWN, group->read);
    answer_if_known(pair(call, "lag"), known, lag);
}

static bool stream_need(struct kv_call *call, struct kv_value *out)
{
    return kv_value_look(call, kv_call_next(call), TYPE_STREAM, out) &&
           (out->spot.entry != NULL || !kv_call_failed(call, KV_ERROR_NO_KEY));
}

void kv_xinfo_groups(struct kv_call *call)
{
    struct kv_value stream;
    if (!stream_need(call, &stream))
        return;
    struct stream_walk groups = kv_stream_groups(&stream.items);
    kv_call_array(call, groups.count);
    for (struct stream_group group; kv_stream_next_group(&groups, &group);) {
        (void)reply_map(call->reply, 6);
        kv_call_bulk(pair(call, "name"), group.name);
        kv_call_count(pair(call, "consumers"), (int64_t)kv_stream_consumers(&stream.items, group.number).count);
        kv_call_count(pair(call, "pending"), (int64_t)all_pending(&stream.items, group.number, 0).count);
        answer_progress(call, &stream.items, &group);
    }
}

void kv_xinfo_consumers(struct kv_call *call)
{
    struct kv_value stream;
    struct stream_group group;
    if (!stream_need(call, &stream) || !kv_stream_group_need(call, &stream, kv_call_next(call), &group))
        return;
    struct stream_walk consumers = kv_stream_consumers(&stream.items, group.number);
    kv_call_array(call, consumers.count);
    for (struct stream_consumer consumer; kv_stream_next_consumer(&consumers, &consumer);) {
        (void)reply_map(call->reply, 4);
        kv_call_bulk(pair(call, "name"), consumer.name);
        kv_call_count(pair(call, "pending"), (int64_t)all_pending(&stream.items, group.number, consumer.number).count);
        kv_call_count(pair(call, "idle"), stream_ms_since(call, consumer.seen_ms));
        kv_call_count(pair(call, "inactive"),
                      consumer.active_ms == STREAM_UNKNOWN ? -1 : stream_ms_since(call, consumer.active_ms));
    }
}

/* Two pairs; for a whole group three, from LEVEL_REDIS_8 on. */
static void answer_full_pending(struct kv_call *call, const struct items *row, uint64_t group, uint64_t consumer,
                                int64_t count)
{
    struct stream_walk all = all_pending(row, group, consumer), shown = stream_walk_limited(all, count);
    kv_call_count(pair(call, "pel-count"), (int64_t)all.count);
    if (consumer == 0 && kv_has_redis_8(call->kv))
        kv_call_count(pair(call, "nacked-count"), (int64_t)kv_stream_released(row, group).count);
    kv_call_array(pair(call, "pending"), shown.count);
    for (struct stream_pending pending; kv_stream_next_pending(&shown, &pending);)
        answer_pending(call, row, consumer == 0 ? group : 0, &pending, pending.delivered_ms);
}

static void answer_full_consumers(struct kv_call *call, const struct items *row, uint64_t group, int64_t count)
{
    struct stream_walk consumers = kv_stream_consumers(row, group);
    kv_call_array(call, consumers.count);
    for (struct stream_consumer consumer; kv_stream_next_consumer(&consumers, &consumer);) {
        (void)reply_map(call->reply, 5);
        kv_call_bulk(pair(call, "name"), consumer.name);
        kv_call_count(pair(call, "seen-time"), consumer.seen_ms);
        kv_call_count(pair(call, "active-time"), consumer.active_ms);
        answer_full_pending(call, row, group, consumer.number, count);
    }
}

static void answer_full_groups(struct kv_call *call, const struct items *row, int64_t count)
{
    struct stream_walk groups = kv_stream_groups(row);
    kv_call_array(call, groups.count);
    for (struct stream_group group; kv_stream_next_group(&groups, &group);) {
        (void)reply_map(call->reply, kv_has_redis_8(call->kv) ? 8 : 7);
        kv_call_bulk(pair(call, "name"), group.name);
        answer_progress(call, row, &group);
        answer_full_pending(call, row, group.number, 0, count);
        answer_full_consumers(pair(call, "consumers"), row, group.number, count);
    }
}

/* Seven pairs. Clients expect those of a radix tree: both count the steps in which `~` trims. */
static void answer_head(struct kv_call *call, const struct kv_value *stream)
{
    struct stream_head head = kv_stream_head(&stream->items);
    int64_t length = (int64_t)kv_stream_length(&stream->items), step = (int64_t)kv_stream_step(stream);
    int64_t steps = (length + step - 1) / step;
    kv_call_count(pair(call, "length"), length);
    kv_call_count(pair(call, "radix-tree-keys"), steps);
    kv_call_count(pair(call, "radix-tree-nodes"), steps + 1);
    kv_stream_answer_id(pair(call, "last-generated-id"), head.last);
    kv_stream_answer_id(pair(call, "max-deleted-entry-id"), head.deleted_max);
    kv_call_count(pair(call, "entries-added"), (int64_t)head.added);
    kv_stream_answer_id(pair(call, "recorded-first-entry-id"), kv_stream_first_id(&stream->items));
}

/* A client may count the fields, or reject those that it does not know, so only a stream that uses idempotence has
 * these. */
static bool has_producers(const struct kv_call *call, const struct items *row)
{
    if (!kv_has_redis_8(call->kv))
        return false;
    struct stream_idmp idmp = kv_stream_head(row).idmp;
    return idmp.added > 0 || idmp.duration_s != STREAM_IDMP_USUAL || idmp.size_max != STREAM_IDMP_USUAL;
}

/* Six pairs. */
static void answer_producers(struct kv_call *call, const struct items *row)
{
    struct stream_idmp idmp = kv_stream_head(row).idmp;
    struct stream_walk all = kv_stream_producers(row);
    uint64_t producers = 0, iids = 0;
    for (struct stream_producer producer; kv_stream_next_producer(&all, &producer);) {
        uint64_t count = kv_stream_iids(row, &idmp, producer.number, call->time_ms).count;
        producers += count > 0;
        iids += count;
    }
    kv_call_count(pair(call, "idmp-duration"), (int64_t)idmp.duration_s);
    kv_call_count(pair(call, "idmp-maxsize"), (int64_t)idmp.size_max);
    kv_call_count(pair(call, "pids-tracked"), (int64_t)producers);
    kv_call_count(pair(call, "iids-tracked"), (int64_t)iids);
    kv_call_count(pair(call, "iids-added"), (int64_t)idmp.added);
    kv_call_count(pair(call, "iids-duplicates"), (int64_t)idmp.duplicates);
}

static void answer_first_entry(struct kv_call *call, struct stream_walk entries)
{
    struct stream_entry entry;
    if (kv_stream_next_entry(&entries, &entry))
        (void)kv_stream_answer_entry(call, entry);
    else
        kv_call_null(call);
}

/* FULL [COUNT count] */
static bool full_read(struct kv_call *call, int64_t *count)
{
    enum { USUAL_COUNT = 10 };
    bool full = kv_argument_is(kv_call_next(call), "FULL"), counted = kv_call_more(call);
    if (!full || (counted && (call->argc != 4 || !kv_argument_is(kv_call_next(call), "COUNT"))))
        return kv_stream_fail_subcommand(call, "'. Try XINFO HELP.");
    if (counted && !kv_call_integer(call, kv_call_next(call), count))
        return false;
    if (!counted || *count < 0)
        *count = USUAL_COUNT;
    return true;
}

void kv_xinfo_stream(struct kv_call *call)
{
    struct kv_value stream;
    bool full = call->argc > 1;
    int64_t count = 0;
    if (!stream_need(call, &stream) || (full && !full_read(call, &count)))
        return;
    struct stream_walk entries = kv_stream_entries(&stream.items, STREAM_ID_MIN, STREAM_ID_MAX);
    if (full && !(stream_may_hold(call, &stream, stream_walk_limited(entries, count)) &&
                  stream_may_hold_pending(call, &stream, count > 0 ? (uint64_t)count : UINT64_MAX)))
        return;
    (void)reply_map(call->reply, (full ? 9u : 10u) + (has_producers(call, &stream.items) ? 6 : 0));
    answer_head(call, &stream);
    if (has_producers(call, &stream.items))
        answer_producers(call, &stream.items);
    if (full) {
        kv_stream_answer_entries(pair(call, "entries"), stream_walk_limited(entries, count));
        answer_full_groups(pair(call, "groups"), &stream.items, count);
    } else {
        kv_call_count(pair(call, "groups"), (int64_t)kv_stream_groups(&stream.items).count);
        answer_first_entry(pair(call, "first-entry"), entries);
        answer_first_entry(pair(call, "last-entry"), stream_walk_reversed(entries));
    }
}
