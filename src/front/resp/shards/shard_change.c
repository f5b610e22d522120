/* The commands that give the balancer a goal (shards.h). OK means that the goal is stored, not that it is reached. */
#include <stdarg.h>
#include <stdio.h>

#include "front/resp/config/front_config.h"
#include "front/resp/groups/front_group.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/shards.h"
#include "node/capabilities.h"
#include "node/node_copy.h"

enum { SPLIT_BYTES_MIN = 1 << 20 };

const struct shard_setting shard_settings[] = {
    {"copies", BALANCE_COPIES, 1, PLACEMENT_COPIES_MAX},    {"moves", BALANCE_MOVES, 1, 64},
    {"split-bytes", BALANCE_SPLIT_BYTES, 0, INT64_MAX},     {"split-ops", BALANCE_SPLIT_OPS, 0, INT32_MAX},
    {"dead-after-ms", BALANCE_DEAD_AFTER_MS, 0, INT32_MAX}, {0}};

static const char no_memory[] = "OOM no memory left to hold the request";

struct request {
    struct front_call *call;
    struct node *node;
    struct placement_cluster cluster;
    struct buffer goals;
    char why[400];
};

static bool refuse(struct request *request, const char *format, ...) __attribute__((format(printf, 2, 3)));
static bool refuse(struct request *request, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(request->why, sizeof request->why, format, arguments);
    va_end(arguments);
    return false;
}

static bool put(struct request *request, enum goal_kind kind, uint32_t number, const void *value, size_t size)
{
    return goal_append(&request->goals, (struct goal_entry){(uint8_t)kind, number, span_of(value, size)}) ||
           refuse(request, no_memory);
}

static bool put_number(struct request *request, enum goal_kind kind, uint32_t number, uint64_t value)
{
    uint8_t bytes[8];
    store_u64(bytes, value);
    return put(request, kind, number, bytes, sizeof bytes);
}

static bool delete_all(struct request *request, enum goal_kind kind)
{
    struct goal_entry goal;
    for (uint64_t place = 0; node_goal_at(request->node, place, &goal); place++)
        if (goal.kind == kind && !put(request, kind, goal.number, "", 0))
            return false;
    return true;
}

static const struct placement_group *read_shard(struct request *request)
{
    const struct directory_group *listed = directory_find(node_directory(request->node),
                                                          call_argument(request->call, 1));
    const struct placement_group *group = listed != NULL ? placement_group_of(&request->cluster, listed->number) : NULL;
    if (group != NULL && group->kind == PLACEMENT_SHARD)
        return group;
    refuse(request, "ERR there is no shard of that name; `lockstep shard list` shows the names in its first column");
    return NULL;
}

static struct placement_node *read_node(struct request *request, uint32_t place)
{
    uint32_t id;
    struct placement_node *node = front_group_node(call_argument(request->call, place), &id)
                                      ? placement_node_of(&request->cluster, id)
                                      : NULL;
    if (node == NULL)
        refuse(request, "ERR the cluster has no node of that number; `lockstep member list` shows them");
    return node;
}

/* The goals are read from the state, but the node adopts that state's directory only once it has noted it. */
static bool shards_lag_behind_goals(const struct node *node)
{
    uint64_t version;
    return node_copy_directory_version(node, 0, &version) && version > node_directory(node)->version;
}

static bool split(struct request *request)
{
    const struct front_call *call = request->call;
    struct placement_cluster *cluster = &request->cluster;
    uint32_t words = call->words.count;
    uint64_t count = 2;
    if (words > 4 || (words > 2 && (!front_same(call_argument(call, words - 2), "INTO") ||
                                    !front_number(call_argument(call, words - 1), &count))))
        return refuse(request, "ERR syntax error; it is SHARD.SPLIT [name] [INTO count]");
    bool whole = words == 3 || (cluster->groups[0].kind == PLACEMENT_UNSHARDED &&
                                span_equal(call_argument(call, 1), span_string("default")));
    const struct placement_group *shard = whole ? &(struct placement_group){.end_slot = SLOT_COUNT}
                                                : read_shard(request);
    if (shard == NULL)
        return false;
    if (count == 0 || count > DIRECTORY_GROUPS_MAX)
        return refuse(request, "ERR a cluster has from 1 to %d shards", DIRECTORY_GROUPS_MAX);
    if (count > shard->end_slot - shard->first_slot)
        return refuse(request, "ERR each shard needs a slot, and that one has only %u",
                      shard->end_slot - shard->first_slot);
    uint32_t before = placement_divide(cluster, shard->first_slot, shard->end_slot, (uint32_t)count);
    if (before > count)
        return refuse(request, "ERR those slots are in %u shards already, or soon will be, and shards never merge",
                      before);
    const struct directory *directory = node_directory(request->node);
    if (directory->count - directory->shard_count + placement_divide(cluster, 0, SLOT_COUNT, 0) > DIRECTORY_GROUPS_MAX)
        return refuse(request, "ERR a cluster has at most %d shards and other groups together", DIRECTORY_GROUPS_MAX);
    if (whole && shards_lag_behind_goals(request->node))
        return refuse(request, "TRYAGAIN this node's list of shards is not up to date; repeat the command");
    /* These cuts give that many shards only if no rival's cuts are stored before them. */
    if (whole && !goal_append_condition(&request->goals, node_goals_version(request->node)))
        return refuse(request, no_memory);
    bool good = delete_all(request, GOAL_FAILURE);
    for (uint32_t slot = shard->first_slot; slot < shard->end_slot && good; slot++)
        good = !placement_is_cut(&cluster->goals.cuts, slot) || put(request, GOAL_CUT, slot, "1", 1);
    return good && put(request, GOAL_SPLIT_MARK, 0, "1", 1);
}

/* The slots at which a shard begins, or is to begin. */
static struct placement_cuts known_borders(const struct node *node)
{
    const struct directory *directory = node_directory(node);
    struct placement_cuts borders = {0};
    struct goal_entry goal;
    for (uint32_t i = 0; i < directory->count; i++)
        if (directory_is_shard(&directory->groups[i]))
            placement_cut(&borders, directory->groups[i].shard.first_slot);
    for (uint64_t place = 0; node_goal_at(node, place, &goal); place++)
        if (goal.kind == GOAL_CUT && goal.number < SLOT_COUNT)
            placement_cut(&borders, goal.number);
    return borders;
}

/* The group replies OK even if the condition fails. A split of one shard has none, and must not be repeated. */
const char *shard_split_objection(struct front *front)
{
    struct command command;
    struct span list;
    struct goal_entry goal;
    if (!node_answered_command(front->node, &command) || !argument_next(&command.arguments, &list) ||
        !goal_take(&list, &goal) || goal.kind == GOAL_CUT || goal.kind == GOAL_FAILURE)
        return NULL;
    const struct placement_cuts borders = known_borders(front->node);
    while (goal_take(&list, &goal))
        if (goal.kind == GOAL_CUT && !placement_is_cut(&borders, goal.number))
            return "-TRYAGAIN another change of the shards came first; repeat the command\r\n";
    return NULL;
}

static bool move(struct request *request)
{
    uint32_t words = request->call->words.count;
    struct heap *heap = request->call->front->heap;
    if (words > 4)
        return refuse(request, "ERR syntax error; it is SHARD.MOVE name [from] to");
    const struct placement_group *shard = read_shard(request);
    const struct placement_node *to = shard != NULL ? read_node(request, words - 1) : NULL;
    const struct placement_node *from = to != NULL && words == 4 ? read_node(request, 2) : NULL;
    if (to == NULL || (words == 4 && from == NULL))
        return false;
    if (placement_has(&shard->members, to->id))
        return refuse(request, "ERR node %u has a copy of that shard already", to->id);
    if (from != NULL && !placement_has(&shard->members, from->id))
        return refuse(request, "ERR node %u has no copy of that shard; `lockstep shard list` shows its members",
                      from->id);
    if (node_is_replica(request->node, to->id))
        return refuse(request, "ERR node %u is a replica, which votes in no shard; name another", to->id);
    if (to->health != PLACEMENT_UP || to->draining)
        return refuse(request, "ERR node %u is %s; name another", to->id, to->draining ? "being drained" : "down");
    if (to->disk_is_full)
        return refuse(request, "ERR the disk of node %u is full, or nearly so; name another", to->id);
    struct placement_members members = shard->members;
    placement_remove(&members, from != NULL ? from->id : placement_leaver(&request->cluster, heap, shard, to->id));
    placement_add(&members, to->id);
    enum placement_objection objection = placement_judge(&request->cluster, heap, &members);
    if (objection == PLACEMENT_NO_MEMORY || members.count != shard->members.count)
        return refuse(request, no_memory);
    if (objection != PLACEMENT_FINE)
        return refuse(request, "ERR the shard would have too many copies in one %s; name other nodes",
                      objection == PLACEMENT_SHARES_ZONE ? "zone" : "machine");
    uint8_t value[8 + 4 * PLACEMENT_MEMBERS_MAX];
    store_u64(value, node_cluster_number(request->node));
    for (size_t i = 0; i < members.count; i++)
        store_u32(value + 8 + 4 * i, members.nodes[i]);
    return delete_all(request, GOAL_FAILURE) &&
           put(request, GOAL_MOVE, shard->number, value, 8 + 4 * (size_t)members.count);
}

/* It is tried on the model first, so that a drain which cannot succeed moves nothing. */
static bool drain(struct request *request)
{
    struct placement_cluster *cluster = &request->cluster;
    uint32_t words = request->call->words.count;
    if (words > 3 || (words == 3 && !front_same(call_argument(request->call, 2), "UNDO")))
        return refuse(request, "ERR syntax error; it is SHARD.DRAIN node [UNDO]");
    struct placement_node *node = read_node(request, 1);
    if (node == NULL || words == 3)
        return node != NULL && put(request, GOAL_DRAIN, node->id, "", 0);
    if (cluster->groups[0].kind == PLACEMENT_UNSHARDED)
        return refuse(request, "ERR the cluster has no shards to move away; `lockstep member remove` takes a node out");
    node->draining = true;
    if (placement_settle(cluster, request->call->front->heap, NULL, NULL) < 0)
        return refuse(request, no_memory);
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++)
        if (at->kind == PLACEMENT_SHARD && at->leader != 0 && placement_has(&at->members, node->id))
            return refuse(request,
                          "ERR no other node can take the copy of shard-%u from node %u; add a machine with "
                          "enough room first, or lower `copies` with `lockstep shard set`",
                          at->number, node->id);
    return delete_all(request, GOAL_FAILURE) &&
           put_number(request, GOAL_DRAIN, node->id, node_cluster_number(request->node));
}

static bool set(struct request *request)
{
    const struct shard_setting *at = shard_settings;
    uint64_t value;
    while (at->name != NULL && !front_same(call_argument(request->call, 1), at->name))
        at++;
    if (at->name == NULL)
        return refuse(request, "ERR the settings are copies, moves, split-bytes, split-ops and dead-after-ms");
    bool is_size = at->setting == BALANCE_SPLIT_BYTES;
    bool is_read = (is_size ? config_bytes_read : front_number)(call_argument(request->call, 2), &value);
    if (is_size && !(is_read && value <= at->max))
        return refuse(request, "ERR %s takes a size such as 512mb or 2gb, or 0 for no limit", at->name);
    if (is_size && value != 0 && value < SPLIT_BYTES_MIN)
        return refuse(request,
                      "ERR %s must be at least 1mb, because shards never merge; is the unit missing, as in 512mb?",
                      at->name);
    if (!is_read || value < at->min || value > at->max)
        return refuse(request, "ERR %s takes a number from %llu to %llu", at->name, (unsigned long long)at->min,
                      (unsigned long long)at->max);
    return put_number(request, GOAL_SETTING, at->setting, value);
}

static bool may_change(struct request *request)
{
    struct node_group_status first;
    if (!node_can(request->node)->change_cluster || !node_group_status(request->node, 0, &first))
        return refuse(request, "ERR a gateway places no shards; ask one of the nodes");
    if (!group_can(first.spec)->serve_outsiders)
        return refuse(request, "ERR shards need Raft or Paxos, and this cluster agrees by %s",
                      first.spec->protocol->name);
    return first.level >= LEVEL_SHARDS ||
           refuse(request,
                  "ERR shards need level %d, and the cluster is at level %u; upgrade all nodes, and run "
                  "`lockstep level raise` if one of them holds the level back",
                  LEVEL_SHARDS, first.level);
}

static bool make_goals(struct request *request)
{
    uint16_t op = request->call->spec->op;
    if (op == OP_SHARD_PAUSE) /* a rebalancing applies all the automatic rules, so it ends too */
        return put_number(request, GOAL_SETTING, BALANCE_AUTOMATIC, 0) &&
               put(request, GOAL_SETTING, BALANCE_THOROUGH, "", 0);
    if (op == OP_SHARD_RESUME)
        return put_number(request, GOAL_SETTING, BALANCE_AUTOMATIC, 1);
    if (op == OP_SHARD_REBALANCE)
        return delete_all(request, GOAL_PIN) && delete_all(request, GOAL_FAILURE) &&
               put_number(request, GOAL_SETTING, BALANCE_THOROUGH, 1);
    if (op == OP_SHARD_SPLIT)
        return split(request);
    if (op == OP_SHARD_MOVE)
        return move(request);
    return op == OP_SHARD_DRAIN ? drain(request) : set(request);
}

static bool look(struct request *request)
{
    struct front *front = request->call->front;
    uint16_t op = request->call->spec->op;
    buffer_clear(&front->value);
    if (op == OP_SHARD_LIST)
        shard_reply_list(front, &request->cluster, &front->value);
    else if (op == OP_SHARD_REBALANCE &&
             (request->call->words.count > 2 || !front_same(call_argument(request->call, 1), "DRYRUN")))
        return refuse(request, "ERR syntax error; it is SHARD.REBALANCE [DRYRUN]");
    else if (!(op == OP_SHARD_STATUS ? shard_reply_status : shard_reply_dry_run)(front, &request->cluster,
                                                                                 &front->value))
        return refuse(request, no_memory);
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
        return front_stall(call->connection, STALL_BARRIER);
    struct request request = {call, front->node, .goals = {.heap = front->heap}};
    bool looks = op == OP_SHARD_LIST || op == OP_SHARD_STATUS || (op == OP_SHARD_REBALANCE && call->words.count > 1);
    bool good = (looks || may_change(&request)) &&
                (node_describe_cluster(front->node, front->heap, &request.cluster) ||
                 refuse(&request, "TRYAGAIN this node has no copy of the group default at the moment")) &&
                (looks ? look(&request) : make_goals(&request));
    enum front_outcome outcome = FRONT_DONE;
    if (!good)
        outcome = front_group_error(call, request.why);
    else if (!looks)
        outcome = front_group_update(call, encode_goals, &request.goals);
    buffer_free(&request.goals);
    heap_free(front->heap, request.cluster.groups);
    heap_free(front->heap, request.cluster.nodes);
    return outcome;
}
