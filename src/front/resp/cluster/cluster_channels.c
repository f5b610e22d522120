/* PUBSUB at a node that speaks only for itself (cluster.h). Clients of Redis Cluster add its replies up over the nodes,
 * so it counts only its own subscribers. */
#include "front/resp/cluster/cluster.h"
#include "service/kv/call/kv_glob.h"
#include "service/kv/listen/kv_listen.h"

static bool lists_names(uint16_t op)
{
    return op == OP_PUBSUB_CHANNELS || op == OP_PUBSUB_SHARDCHANNELS;
}

/* The service has the error for too many arguments. */
bool cluster_counts_own_channels(const struct front_call *call)
{
    return call->spec->parent == OP_PUBSUB && call->spec->kind == COMMAND_READ &&
           (!lists_names(call->spec->op) || call->words.count <= 3) && cluster_speaks_for_itself(call->connection);
}

static void reply_counts(const struct front_call *call, const struct audience *audience, struct buffer *reply)
{
    (void)reply_array(reply, 2 * (uint64_t)(call->words.count - 2));
    for (uint32_t place = 2; place < call->words.count; place++) {
        struct audience_walk walk = audience_under(audience, call_argument(call, place));
        int64_t count = 0;
        for (struct audience_entry entry; audience_next(&walk, &entry);)
            count++;
        (void)reply_bulk(reply, call_argument(call, place));
        (void)reply_integer(reply, count);
    }
}

static bool is_first_of_its_name(const struct audience *audience, const struct audience_entry *entry)
{
    struct audience_walk walk = audience_under(audience, entry->name);
    struct audience_entry first;
    return audience_next(&walk, &first) && first.place == entry->place;
}

static void reply_names(const struct front_call *call, const struct audience *audience, struct buffer *reply)
{
    struct span pattern = call->words.count > 2 ? call_argument(call, 2) : span_string("*");
    if (pattern.size > 0 && items_bytes(&audience->row) > (UINT64_C(1) << 31) / pattern.size) {
        (void)reply_error(reply, KV_LISTEN_TOO_MUCH);
        return;
    }
    struct buffer *names = &call->front->text;
    struct audience_walk walk = audience_from(audience, 0);
    uint64_t count = 0;
    buffer_clear(names);
    for (struct audience_entry entry; audience_next(&walk, &entry);)
        if (is_first_of_its_name(audience, &entry) && (call->words.count == 2 || kv_glob_match(pattern, entry.name)))
            count += reply_bulk(names, entry.name);
    (void)reply_array(reply, count);
    if (count > 0)
        (void)reply_append(reply, buffer_span(names));
}

static void reply_own(struct front_call *call, struct buffer *reply)
{
    const struct audience *audiences = call->front->listening.audiences;
    uint16_t op = call->spec->op;
    bool of_shards = op == OP_PUBSUB_SHARDCHANNELS || op == OP_PUBSUB_SHARDNUMSUB;
    if (op == OP_PUBSUB_NUMPAT)
        (void)reply_integer(reply, (int64_t)audiences[TOPIC_PATTERN].name_count);
    else
        (lists_names(op) ? reply_names : reply_counts)(call, &audiences[of_shards ? TOPIC_SHARD : TOPIC_CHANNEL],
                                                       reply);
}

enum front_outcome cluster_own_channels(struct front_call *call)
{
    if (connection_unanswered(call->connection) > 0) /* one of them may subscribe */
        return front_stall(call->connection, &for_answers);
    return front_execute_plain(call, reply_own);
}
