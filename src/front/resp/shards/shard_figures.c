/* INFO keyspace and DEBUG DIGEST over all shards (all_shards.h).
 *
 * Any other INFO is answered from the node's own copies, so that it also works without a quorum. */
#include "front/resp/core/front_text.h"
#include "front/resp/shards/all_shards.h"

static bool hosts_all_shards(const struct front *front)
{
    const struct directory *directory = node_directory(front->node);
    for (const struct directory_group *at = directory->groups; at != NULL && at < directory->groups + directory->count;
         at++)
        if (at->shard.standing == SHARD_RESERVED ||
            ((directory_is_shard(at) || front_group_has_keys(at)) && !node_hosts(front->node, at->number)))
            return false;
    return true;
}

bool shard_figures_are_wanted(const struct front_call *call)
{
    if (!front_keys_are_spread(call->front))
        return false;
    if (call->spec->op == OP_DEBUG_DIGEST)
        return !hosts_all_shards(call->front) || node_directory(call->front->node)->transfer_count > 0;
    return call->spec->op == OP_INFO && call->words.count == 2 && front_same(call_argument(call, 1), "keyspace") &&
           cluster_mode_of(call->connection) != CLIENT_MODE_CLUSTER;
}

static uint64_t take_number(struct span *values)
{
    uint64_t number;
    return front_number(resp_content(resp_next(values)), &number) ? number : 0;
}

static void reply_keyspace(struct front_call *call, struct buffer *reply)
{
    const struct errand *errand = call->connection->errand;
    struct service_figures sum = {0};
    for (uint32_t i = 0; i < errand->count; i++) {
        struct span rest = resp_elements(buffer_span(&errand->parts[i].answer));
        for (uint32_t db = 0; db < KV_DATABASES; db++) {
            struct database_figures part;
            part.keys = take_number(&rest);
            part.expiring = take_number(&rest);
            part.left_ms = (int64_t)take_number(&rest);
            front_database_add(&sum.databases[db], &part);
        }
    }
    buffer_clear(&call->front->text);
    front_print_keyspace(&sum, &call->front->text);
    (void)reply_verbatim(reply, buffer_span(&call->front->text));
}

static void reply_digest(struct front_call *call, struct buffer *reply)
{
    const struct errand *errand = call->connection->errand;
    uint8_t sum[KV_DIGEST_SIZE] = {0};
    for (uint32_t i = 0; i < errand->count; i++) {
        struct span digest = resp_content(buffer_span(&errand->parts[i].answer));
        for (size_t at = 0; at < KV_DIGEST_SIZE && at < digest.size; at++)
            sum[at] ^= digest.data[at];
    }
    front_reply_digest(reply, sum);
}

static enum front_outcome answered(struct front_call *call)
{
    const struct errand_part *failed = errand_failure(call->connection->errand);
    if (failed != NULL)
        return front_refuse_with(call, buffer_span(&failed->answer));
    return front_execute_plain(call, call->spec->op == OP_INFO ? reply_keyspace : reply_digest);
}

enum front_outcome shard_figures(struct front_call *call)
{
    if (!all_shards_begin(call->connection, true))
        return FRONT_STALL;
    (void)access_compose(&call->connection->errand->command,
                         call->spec->op == OP_INFO ? OP_SHARD_KEYSPACE : OP_CONTENTS, NULL, 0);
    return all_shards_ask(call, true, answered);
}
