/* The commands that give the balancer a goal (shards.h). OK means that the goal is stored, not that it is reached. */
#include <stdarg.h>
#include <stdio.h>

#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/shard_request.h"
#include "node/capabilities.h"
#include "node/node_prefixes.h"

enum { SPLIT_BYTES_MIN = 1 << 20 };

const struct shard_setting shard_settings[] = {
    {"copies", BALANCE_COPIES, 1, PLACEMENT_COPIES_MAX},    {"moves", BALANCE_MOVES, 1, 64},
    {"split-bytes", BALANCE_SPLIT_BYTES, 0, INT64_MAX},     {"split-ops", BALANCE_SPLIT_OPS, 0, INT32_MAX},
    {"dead-after-ms", BALANCE_DEAD_AFTER_MS, 0, INT32_MAX},
{"min-shards", BALANCE_MIN_SHARDS, 1, DIRECTORY_GROUPS_MAX},
{"merge-after-ms", BALANCE_MERGE_AFTER_MS, 0, INT32_MAX},
{"together-after-ms", BALANCE_TOGETHER_AFTER_MS, 0, INT32_MAX},
{0}};

bool shard_refuse(struct shard_request *request, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(request->why, sizeof request->why, format, arguments);
    va_end(arguments);
    return false;
}

bool shard_put(struct shard_request *request, enum goal_kind kind, uint32_t number, const void *value, size_t size)
{
    return goal_append(&request->goals, (struct goal_entry){(uint8_t)kind, number, span_of(value, size)}) ||
           shard_refuse(request, SHARD_NO_MEMORY);
}

bool shard_put_number(struct shard_request *request, enum goal_kind kind, uint32_t number, uint64_t value)
{
    uint8_t bytes[8];
    store_u64(bytes, value);
    return shard_put(request, kind, number, bytes, sizeof bytes);
}

bool shard_delete_all(struct shard_request *request, enum goal_kind kind)
{
    struct goal_entry goal;
    for (uint64_t place = 0; node_goal_at(request->node, place, &goal); place++)
        if (goal.kind == kind && !shard_put(request, kind, goal.number, "", 0))
            return false;
    return true;
}

uint32_t shard_level(const struct shard_request *request)
{
    struct node_group_status first;
    return node_group_status(request->node, 0, &first) ? first.level : 0;
}

const struct placement_group *shard_named(struct shard_request *request, uint32_t place)
{
    const struct directory_group *listed = directory_find(node_directory(request->node),
                                                          call_argument(request->call, place));
    const struct placement_group *group = listed != NULL ? placement_group_of(&request->cluster, listed->number) : NULL;
    if (group != NULL && group->kind == PLACEMENT_SHARD)
        return group;
    shard_refuse(request,
                 "ERR there is no shard of that name; `lockstep shard list` shows the names in its first column");
    return NULL;
}

static struct placement_node *read_node(struct shard_request *request, uint32_t place)
{
    uint32_t id;
    struct placement_node *node = front_group_node(call_argument(request->call, place), &id)
                                      ? placement_node_of(&request->cluster, id)
                                      : NULL;
    if (node == NULL)
        shard_refuse(request, "ERR the cluster has no node of that number; `lockstep member list` shows them");
    return node;
}

static bool move(struct shard_request *request)
{
    uint32_t words = request->call->words.count;
    struct heap *heap = request->call->front->heap;
    if (words > 4)
        return shard_refuse(request, "ERR syntax error; it is SHARD.MOVE name [from] to");
    const struct placement_group *shard = shard_named(request, 1);
    const struct placement_node *to = shard != NULL ? read_node(request, words - 1) : NULL;
    const struct placement_node *from = to != NULL && words == 4 ? read_node(request, 2) : NULL;
    if (to == NULL || (words == 4 && from == NULL))
        return false;
    if (placement_has(&shard->members, to->id))
        return shard_refuse(request, "ERR node %u has a copy of that shard already", to->id);
    if (from != NULL && !placement_has(&shard->members, from->id))
        return shard_refuse(request, "ERR node %u has no copy of that shard; `lockstep shard list` shows its members",
                            from->id);
    if (node_is_replica(request->node, to->id))
        return shard_refuse(request, "ERR node %u is a replica, which votes in no shard; name another", to->id);
    if (to->health != PLACEMENT_UP || to->draining)
        return shard_refuse(request, "ERR node %u is %s; name another", to->id,
                            to->draining ? "being drained" : "down");
    if (to->disk_is_full)
        return shard_refuse(request, "ERR the disk of node %u is full, or nearly so; name another", to->id);
    struct placement_members members = shard->members;
    placement_remove(&members, from != NULL ? from->id : placement_leaver(&request->cluster, heap, shard, to->id));
    placement_add(&members, to->id);
    enum placement_objection objection = placement_judge(&request->cluster, heap, &members);
    if (objection == PLACEMENT_NO_MEMORY || members.count != shard->members.count)
        return shard_refuse(request, SHARD_NO_MEMORY);
    if (objection != PLACEMENT_FINE)
        return shard_refuse(request, "ERR the shard would have too many copies in one %s; name other nodes",
                            objection == PLACEMENT_SHARES_ZONE ? "zone" : "machine");
    uint8_t value[8 + 4 * PLACEMENT_MEMBERS_MAX];
    store_u64(value, node_cluster_number(request->node));
    for (size_t i = 0; i < members.count; i++)
        store_u32(value + 8 + 4 * i, members.nodes[i]);
    return shard_delete_all(request, GOAL_FAILURE) &&
           shard_put(request, GOAL_MOVE, shard->number, value, 8 + 4 * (size_t)members.count);
}

/* It is tried on the model first, so that a drain which cannot succeed moves nothing. */
static bool drain(struct shard_request *request)
{
    struct placement_cluster *cluster = &request->cluster;
    uint32_t words = request->call->words.count;
    if (words > 3 || (words == 3 && !front_same(call_argument(request->call, 2), "UNDO")))
        return shard_refuse(request, "ERR syntax error; it is SHARD.DRAIN node [UNDO]");
    struct placement_node *node = read_node(request, 1);
    if (node == NULL || words == 3)
        return node != NULL && shard_put(request, GOAL_DRAIN, node->id, "", 0);
    if (cluster->groups[0].kind == PLACEMENT_UNSHARDED && !placement_is_halfway(&cluster->groups[0]))
        return shard_refuse(request,
                            "ERR the cluster has no shards to move away; `lockstep member remove` takes a node out");
    node->draining = true;
    if (placement_settle(cluster, request->call->front->heap, NULL, NULL) < 0)
        return shard_refuse(request, SHARD_NO_MEMORY);
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++)
        if (at->kind == PLACEMENT_SHARD && at->leader != 0 && placement_has(&at->members, node->id))
            return shard_refuse(request,
                                "ERR no other node can take the copy of shard-%u from node %u; add a machine with "
                                "enough room first, or lower `copies` with `lockstep shard set`",
                                at->number, node->id);
    return shard_delete_all(request, GOAL_FAILURE) &&
           shard_put_number(request, GOAL_DRAIN, node->id, node_cluster_number(request->node));
}

static bool set(struct shard_request *request)
{
    const struct shard_setting *at = shard_settings;
    uint64_t value;
    while (at->name != NULL && !front_same(call_argument(request->call, 1), at->name))
        at++;
    if (at->name == NULL)
        return shard_refuse(
            request,
            "ERR the settings are copies, moves, split-bytes, split-ops, dead-after-ms, min-shards, merge-after-ms and together-after-ms");
    if (at->setting == BALANCE_TOGETHER_AFTER_MS && shard_level(request) < LEVEL_KEPT_PREFIXES)
        return shard_refuse(request, "ERR %s needs level %d; finish the upgrade first", at->name, LEVEL_KEPT_PREFIXES);
    bool is_size = at->setting == BALANCE_SPLIT_BYTES;
    bool is_read = (is_size ? config_bytes_read : front_number)(call_argument(request->call, 2), &value);
    if (is_size && !(is_read && value <= at->max))
        return shard_refuse(request, "ERR %s takes a size such as 512mb or 2gb, or 0 for no limit", at->name);
    if (is_size && value != 0 && value < SPLIT_BYTES_MIN)
        return shard_refuse(request, "ERR %s must be at least 1mb; is the unit missing, as in 512mb?", at->name);
    if (!is_read || value < at->min || value > at->max)
        return shard_refuse(request, "ERR %s takes a number from %llu to %llu", at->name, (unsigned long long)at->min,
                            (unsigned long long)at->max);
    return shard_put_number(request, GOAL_SETTING, at->setting, value);
}

static bool may_change(struct shard_request *request)
{
    struct node_group_status first;
    if (!node_can(request->node)->change_cluster || !node_group_status(request->node, 0, &first))
        return shard_refuse(request, "ERR a gateway places no shards; ask one of the nodes");
    if (!group_can(first.spec)->serve_outsiders)
        return shard_refuse(request, "ERR shards need Raft or Paxos, and this cluster agrees by %s",
                            first.spec->protocol->name);
    return true;
}

static bool make_goals(struct shard_request *request)
{
    uint16_t op = request->call->spec->op;
    if (op == OP_SHARD_PAUSE) /* a rebalancing applies all the automatic rules, so it ends too */
        return shard_put_number(request, GOAL_SETTING, BALANCE_AUTOMATIC, 0) &&
               shard_put(request, GOAL_SETTING, BALANCE_THOROUGH, "", 0);
    if (op == OP_SHARD_RESUME)
        return shard_put_number(request, GOAL_SETTING, BALANCE_AUTOMATIC, 1);
    if (op == OP_SHARD_REBALANCE)
        return shard_delete_all(request, GOAL_PIN) && shard_delete_all(request, GOAL_FAILURE) &&
               shard_put_number(request, GOAL_SETTING, BALANCE_THOROUGH, 1);
    if (op == OP_SHARD_SPLIT)
        return shard_split(request);
    if (op == OP_SHARD_MERGE)
        return shard_merge(request);
    if (op == OP_SHARD_TOGETHER)
        return shard_together(request);
    if (op == OP_SHARD_APART)
        return shard_apart(request);
    if (op == OP_SHARD_CANCEL)
        return shard_cancel(request);
    if (op == OP_SHARD_MOVE)
        return move(request);
    return op == OP_SHARD_DRAIN ? drain(request) : set(request);
}

static bool look(struct shard_request *request)
{
    struct front *front = request->call->front;
    uint16_t op = request->call->spec->op;
    buffer_clear(&front->value);
    if (op == OP_SHARD_LIST)
        shard_reply_list(front, &request->cluster, &front->value);
    else if (op == OP_SHARD_REBALANCE &&
             (request->call->words.count > 2 || !front_same(call_argument(request->call, 1), "DRYRUN")))
        return shard_refuse(request, "ERR syntax error; it is SHARD.REBALANCE [DRYRUN]");
    else if (!(op == OP_SHARD_STATUS ? shard_reply_status : shard_reply_dry_run)(front, &request->cluster,
                                                                                 &front->value))
        return shard_refuse(request, SHARD_NO_MEMORY);
    connection_answer_new(request->call->connection, buffer_span(&front->value));
    return true;
}

/* If the last word asks for a dry run of a split or of a prefix, it is taken off the call. */
static bool take_dry_run(struct front_call *call)
{
    bool is_dry = (call->spec->op == OP_SHARD_SPLIT || call->spec->op == OP_SHARD_TOGETHER) && call->words.count > 2 &&
                  front_same(call_argument(call, call->words.count - 1), "DRYRUN");
    call->words.count -= is_dry;
    return is_dry;
}

/* The request has been checked, and a split has changed the goals of the model. */
static bool reply_dry_run(struct shard_request *request)
{
    struct front *front = request->call->front;
    buffer_clear(&front->value);
    if (!(request->call->spec->op == OP_SHARD_SPLIT ? shard_reply_steps(front, &request->cluster, &front->value)
                                                    : reply_simple(&front->value, "OK")))
        return shard_refuse(request, SHARD_NO_MEMORY);
    connection_answer_new(request->call->connection, buffer_span(&front->value));
    return true;
}

static bool encode_goals(struct buffer *out, const void *goals)
{
    return goals_command(out, buffer_span(goals));
}

enum front_outcome front_shard(struct front_call *call)
{
    struct front *front = call->front;
    uint16_t op = call->spec->op;
    if (connection_unanswered(call->connection) > 0) /* it is judged by the goals that those leave */
        return front_stall(call->connection, &for_answers);
    struct shard_request request = {call, front->node, .goals = {.heap = front->heap}};
    bool looks = op == OP_SHARD_LIST || op == OP_SHARD_STATUS || (op == OP_SHARD_REBALANCE && call->words.count > 1);
    bool is_dry = take_dry_run(call);
    bool good = (looks || may_change(&request)) &&
                (node_describe_cluster(front->node, front->heap, &request.cluster) ||
                 shard_refuse(&request, "TRYAGAIN this node has no copy of the group default at the moment")) &&
                (looks ? look(&request) : make_goals(&request)) && (!is_dry || reply_dry_run(&request));
    call->words.count += is_dry;
    enum front_outcome outcome = FRONT_DONE;
    if (!good)
        outcome = front_group_error(call, request.why);
    else if (!looks && !is_dry)
        outcome = front_group_update(call, encode_goals, &request.goals);
    buffer_free(&request.goals);
    heap_free(front->heap, request.cluster.groups);
    heap_free(front->heap, request.cluster.nodes);
    return outcome;
}
