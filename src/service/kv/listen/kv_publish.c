/* PUBLISH, SPUBLISH and PUBSUB (kv_listen.h). */
#include "service/kv/call/kv_glob.h"
#include "service/kv/listen/kv_listen.h"
#include "service/kv/route/kv_spool.h"
#include "service/topic/kv_topics.h"

/* Matching may take the product of the sizes, on every member. */
static bool may_match(struct span text, const struct items *topics)
{
    return text.size == 0 || items_bytes(topics) <= (UINT64_C(1) << 31) / text.size;
}

static uint64_t subscribers_of(struct kv *kv, enum topic_kind kind, struct span name)
{
    struct kv_value topics = kv_listen_topics(kv, kind);
    struct item topic;
    uint64_t rank;
    bool known = items_search(&topics.items, &(struct item_key){.tail = name}, &rank, &topic);
    return known ? kv_listen_subscribers(topic) : 0;
}

bool kv_listen_count(struct kv *kv, struct span channel, uint64_t *out)
{
    struct kv_value patterns = kv_listen_topics(kv, TOPIC_PATTERN);
    if (!may_match(channel, &patterns.items))
        return false;
    *out = subscribers_of(kv, TOPIC_CHANNEL, channel);
    struct items_cursor cursor = items_from(&patterns.items, 0);
    for (struct item pattern; items_next(&cursor, &pattern);)
        *out += kv_glob_match_counting(pattern.key, channel, &kv->pool.usage.work) ? kv_listen_subscribers(pattern) : 0;
    return true;
}

static void publish(struct kv_call *call, enum topic_kind kind, struct span channel, uint64_t count)
{
    struct span message = kv_call_next(call);
    if (kind == TOPIC_CHANNEL && !kv_spool_admits(call, channel, message))
        return;
    kv_spool_publish(call->kv, kind, channel, message);
    /* A shard has only the subscriptions that `default` had at the first split. */
    kv_call_count(call, call->kv->shard.has_range && call->kv->shard.group != 0 ? 0 : (int64_t)count);
}

/* Through the log it would be in no order with the topic's other messages. */
static void refuse_for_topic(struct kv_call *call, const struct topic *topic)
{
    if (call->nested || spec_member_place(call->kv->spec, call->kv->audit.origin) < 0)
        kv_call_error_with(call, "ERR the channel belongs to topic '", topic->name,
                           "', which takes no PUBLISH in a transaction or script, or from a gateway; nothing was "
                           "published: send it alone, to a member");
    else
        kv_call_error_with(call, "TRYAGAIN the channel belongs to topic '", topic->name,
                           "', which this node has only just learnt; nothing was published, send it again");
}

void kv_publish(struct kv_call *call)
{
    struct span channel = kv_call_next(call);
    struct topic topic;
    uint64_t count;
    if (kv_topic_of(call->kv, channel, &topic))
        refuse_for_topic(call, &topic);
    else if (kv_listen_count(call->kv, channel, &count))
        publish(call, TOPIC_CHANNEL, channel, count);
    else
        kv_call_error(call, KV_LISTEN_TOO_MUCH);
}

void kv_spublish(struct kv_call *call)
{
    struct span channel = kv_call_next(call);
    publish(call, TOPIC_SHARD, channel, subscribers_of(call->kv, TOPIC_SHARD, channel));
}

static void answer_names(struct kv_call *call, enum topic_kind kind)
{
    if (call->argc > 1) {
        call->rest = call->command->arguments;
        kv_call_error_with(call, "ERR unknown subcommand or wrong number of arguments for '", kv_call_next(call),
                           "'. Try PUBSUB HELP.");
        return;
    }
    struct span pattern = kv_call_next(call);
    struct kv_value topics = kv_listen_topics(call->kv, kind);
    if (kv_call_failed(call, may_match(pattern, &topics.items) ? NULL : KV_LISTEN_TOO_MUCH))
        return;
    uint64_t count = 0;
    struct items_cursor cursor = items_from(&topics.items, 0);
    for (struct item topic; items_next(&cursor, &topic);) {
        if (call->argc == 0 || kv_glob_match_counting(pattern, topic.key, &call->kv->pool.usage.work)) {
            kv_call_bulk(call, topic.key);
            count++;
        }
    }
    kv_call_array_insert(call, call->reply_begin, count);
}

static void answer_counts(struct kv_call *call, enum topic_kind kind)
{
    kv_call_array(call, 2 * (uint64_t)call->argc);
    while (kv_call_more(call)) {
        struct span name = kv_call_next(call);
        kv_call_bulk(call, name);
        kv_call_count(call, (int64_t)subscribers_of(call->kv, kind, name));
    }
}

void kv_pubsub_channels(struct kv_call *call)
{
    answer_names(call, TOPIC_CHANNEL);
}

void kv_pubsub_shardchannels(struct kv_call *call)
{
    answer_names(call, TOPIC_SHARD);
}

void kv_pubsub_numsub(struct kv_call *call)
{
    answer_counts(call, TOPIC_CHANNEL);
}

void kv_pubsub_shardnumsub(struct kv_call *call)
{
    answer_counts(call, TOPIC_SHARD);
}

void kv_pubsub_numpat(struct kv_call *call)
{
    struct kv_value patterns = kv_listen_topics(call->kv, TOPIC_PATTERN);
    kv_call_count(call, (int64_t)items_count(&patterns.items));
}
