/* A new group with a prefix among shards, or within the prefix of another group (shard_prefix.h). The errand's first
 * part is `default`, and keeps the GROUP.CREATE. The others are the shards, and the groups with shorter prefixes.
 *
 * A claim defeats the creation before it, so clients that tried again at once could defeat each other for ever. A loser
 * therefore gets its error only when some group has been created, or when the winner has had ample time for that. */
#include "front/resp/shards/shard_prefix.h"

#include "base/time.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/all_shards.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv.h"

enum { LOOK_AGAIN_MS = 5, YIELD_FACTOR = 4 }; /* the winner may be so many times slower than the loser */

/* Asks either `default` or the shards. */
static enum front_outcome ask(struct front_call *call, uint16_t op, uint32_t number, bool shards, front_control *then)
{
    struct errand *errand = call->connection->errand;
    uint8_t bytes[4];
    store_u32(bytes, number);
    const struct span arguments[] = {span_of(bytes, sizeof bytes), buffer_span(&errand->parts[0].kept)};
    for (uint32_t i = 0; i < errand->count; i++)
        errand->parts[i].settled = (i > 0) != shards;
    buffer_clear(&errand->command);
    (void)access_compose(&errand->command, op, arguments, op == OP_PREFIX_FORGET ? 1 : 2);
    return errand_ask(call, false, then);
}

/* The number that the claim has made the directory's next one. */
static uint32_t claimed_number(const struct front_call *call)
{
    return call->connection->errand->next_group + 1;
}

static bool lists_group_from(const struct directory *directory, uint32_t number)
{
    for (uint32_t i = 0; i < directory->count; i++)
        if (directory->groups[i].number >= number)
            return true;
    return false;
}

/* While it waits, the step that has called it is repeated. */
static enum front_outcome refuse(struct front_call *call, struct span error)
{
    struct errand *errand = call->connection->errand;
    struct span lost = span_string("-" KV_GROUPS_CHANGED);
    int64_t now_ns = front_clock_ns(call->front, call->front->now_ns);
    if (errand->until_ns == 0)
        errand->until_ns = now_ns + errand->patience_ns + YIELD_FACTOR * (now_ns - errand->began_ns);
    if (error.size >= lost.size && span_equal(span_of(error.data, lost.size), lost) && now_ns < errand->until_ns &&
        !lists_group_from(node_directory(call->front->node), errand->next_group))
        return front_postpone(call->connection, now_ns + LOOK_AGAIN_MS * NS_PER_MS);
    return front_refuse_with(call, error);
}

static enum front_outcome reply_as_default(struct front_call *call)
{
    struct span answer = buffer_span(&call->connection->errand->parts[0].answer);
    if (answer.data[0] == '-')
        return refuse(call, answer);
    connection_answer_new(call->connection, answer);
    return FRONT_DONE;
}

/* NULL: all have entered the prefix. */
static const struct errand_part *failed_shard(const struct errand *errand)
{
    for (uint32_t i = 1; i < errand->count; i++)
        if (errand->parts[i].answer.data[0] == '-')
            return &errand->parts[i];
    return NULL;
}

static enum front_outcome given_up(struct front_call *call)
{
    const struct errand_part *part = failed_shard(call->connection->errand);
    if (span_equal(buffer_span(&part->answer), span_string("-" KV_ERROR_UNKNOWN "\r\n")))
        return front_refuse(call,
                            "TRYAGAIN the group with the shorter prefix has not reached the newest level, so this "
                            "group has not been created; finish the upgrade with all its members up");
    if (part->reached)
        return refuse(call, buffer_span(&part->answer));
    buffer_clear(&call->front->text);
    front_print(&call->front->text,
                "TRYAGAIN the group %s has not answered, and may hold keys with that prefix, so the new group has not "
                "been created",
                front_name_of_group(call->front, part->group));
    return front_refuse(call, front_error_text(call->front));
}

static enum front_outcome entered(struct front_call *call)
{
    if (failed_shard(call->connection->errand) != NULL)
        return ask(call, OP_PREFIX_FORGET, claimed_number(call), false, given_up);
    return ask(call, OP_PREFIX_ENTER, claimed_number(call), false, reply_as_default);
}

static enum front_outcome claimed(struct front_call *call)
{
    if (call->connection->errand->parts[0].answer.data[0] == '-')
        return reply_as_default(call);
    return ask(call, OP_PREFIX_ENTER, claimed_number(call), true, entered);
}

static bool moves_keys(const struct directory *directory)
{
    for (uint32_t i = 0; i < directory->count; i++)
        if (directory->groups[i].shard.standing == SHARD_RESERVED)
            return true;
    return directory->transfer_count > 0;
}

/* Their claims have the number that this creation is about to get. Returns an error, or NULL. */
static const char *add_groups_around(struct connection *connection, struct span prefix)
{
    struct node *node = connection->front->node;
    const struct directory *directory = node_directory(node);
    uint8_t number[4];
    store_u32(number, connection->errand->next_group + 1);
    for (const struct directory_group *at = directory_owner(directory, prefix); at != NULL;
         at = directory_around(directory, at)) {
        if (at->prefix_size == prefix.size)
            break; /* `default` says that it is taken */
        if (!front_group_has_keys(at) || node_calls_hindered(node, at->number, at->number) != NULL)
            return "ERR that prefix lies within the prefix of a group for study, which cannot give up keys; create the "
                   "group with the longer prefix first";
        struct errand_part *part = errand_add_part(connection, at->number);
        if (part == NULL || !access_compose(&part->command, OP_PREFIX_YIELD, (struct span[]){{number, 4}, prefix}, 2))
            return "OOM no memory left to hold the request";
    }
    return NULL;
}

enum front_outcome shard_prefix_create(struct front_call *call, struct span prefix,
                                       bool (*encode)(struct buffer *out, const void *context), const void *context)
{
    if (moves_keys(node_directory(call->front->node)))
        return front_refuse(call, "TRYAGAIN a shard is being split or merged, so the group has not been created; "
                                  "send it again when that has ended");
    if (!all_shards_begin(call->connection, false))
        return FRONT_STALL;
    const char *error = add_groups_around(call->connection, prefix);
    if (error != NULL)
        return front_refuse(call, error);
    struct errand *errand = call->connection->errand;
    errand->began_ns = front_clock_ns(call->front, call->front->now_ns);
    if (!encode(&errand->parts[0].kept, context))
        return front_refuse(call, "OOM no memory left to hold the request");
    return ask(call, OP_PREFIX_CLAIM, errand->next_group, false, claimed);
}
