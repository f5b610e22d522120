/* The goals, the table and the rosters as the input of placement (node_balance.h). */
#include <string.h>

#include "base/crc32c.h"
#include "node/balance/balance_internal.h"
#include "node/balance/balance_rules.h"
#include "service/broker/broker.h"
#include "service/commands.h"
#include "service/names/names.h"

enum { DEAD_AFTER_MS = 60000, MERGE_AFTER_MS = 300000, TOGETHER_AFTER_MS = 9000 };

/* ---- goals ---- */

bool node_goal_at(const struct node *node, uint64_t place, struct goal_entry *out)
{
    const struct member *first = node->members[0];
    struct kv *kv = kv_groups_keyspace(first->service, first->service_self);
    return kv != NULL && kv_goal_at(kv, place, out);
}

bool balance_find_goal(const struct node *node, struct goal_entry *goal)
{
    const struct member *first = node->members[0];
    const struct kv *kv = kv_groups_keyspace(first->service, first->service_self);
    return kv != NULL && kv_goal_find(kv, goal->kind, goal->number, &goal->value);
}

uint64_t node_goals_version(const struct node *node)
{
    const struct member *first = node->members[0];
    const struct kv *kv = kv_groups_keyspace(first->service, first->service_self);
    return kv != NULL ? kv_goals_version(kv) : 0;
}

uint64_t node_balance_setting(const struct node *node, enum balance_setting setting)
{
    struct goal_entry goal;
    for (uint64_t place = 0; node_goal_at(node, place, &goal) && goal.kind == GOAL_SETTING; place++)
        if (goal.number == setting && goal.value.size == 8)
            return load_u64(goal.value.data);
    struct placement_goals usual = placement_usual_goals();
    const uint64_t values[BALANCE_SETTINGS] = {[BALANCE_AUTOMATIC] = directory_is_sharded(&node->directory),
                                               [BALANCE_COPIES] = usual.copies,
                                               [BALANCE_MOVES] = usual.moves_max,
                                               [BALANCE_SPLIT_BYTES] = usual.split_bytes,
                                               [BALANCE_SPLIT_OPS] = usual.split_load,
                                               [BALANCE_DEAD_AFTER_MS] = DEAD_AFTER_MS,
                                               [BALANCE_MERGE_AFTER_MS] = MERGE_AFTER_MS,
                                               [BALANCE_TOGETHER_AFTER_MS] = TOGETHER_AFTER_MS};
    return values[setting];
}

bool node_is_drained(const struct node *node, uint32_t id)
{
    struct goal_entry goal;
    for (uint64_t place = 0; node_goal_at(node, place, &goal); place++)
        if (goal.kind == GOAL_DRAIN && goal.number == id)
            return goal.value.size == 8 && load_u64(goal.value.data) == node_cluster_number(node);
    return false;
}

bool goals_command(struct buffer *out, struct span list)
{
    size_t at = command_begin(out, OP_GOALS_SET, 0, 1);
    if (at == SIZE_MAX || !command_argument(out, list))
        return false;
    command_end(out, at);
    return true;
}

static void take_goal(const struct node *node, struct goal_entry goal, struct placement_cluster *cluster)
{
    struct placement_group *group = placement_group_of(cluster, goal.number);
    struct placement_node *drained = placement_node_of(cluster, goal.number);
    if (goal.kind == GOAL_CUT && goal.number < SLOT_COUNT)
        placement_cut(&cluster->goals.cuts, goal.number);
    const uint8_t *bytes = goal.kind >= GOAL_DRAIN ? span_take(&goal.value, 8) : NULL;
    if (bytes == NULL || load_u64(bytes) != node_cluster_number(node))
        return;
    if (goal.kind == GOAL_DRAIN && drained != NULL)
        drained->draining = true;
    if (goal.kind == GOAL_PIN && group != NULL)
        group->pinned = true;
    while (goal.kind == GOAL_MOVE && group != NULL && (bytes = span_take(&goal.value, 4)) != NULL)
        placement_add(&group->requested, load_u32(bytes));
    while (goal.kind == GOAL_SITE_COPIES && group != NULL && (bytes = span_take(&goal.value, 4)) != NULL) {
        const struct replica *replica = node_replica(node, load_u32(bytes));
        if (replica != NULL && replica->shares && replica->promoted)
            placement_add(&group->copied, replica->node);
    }
}

static void describe_goals(const struct node *node, struct placement_cluster *out)
{
    out->goals = (struct placement_goals){.automatic = node_balance_setting(node, BALANCE_AUTOMATIC) != 0,
                                          .thorough = node_balance_setting(node, BALANCE_THOROUGH) != 0,
                                          .copies = (uint32_t)node_balance_setting(node, BALANCE_COPIES),
                                          .asked_k = node_asked_k(node),
                                          .moves_max = (uint32_t)node_balance_setting(node, BALANCE_MOVES),
                                          .groups_max = DIRECTORY_GROUPS_MAX,
                                          .split_bytes = node_balance_setting(node, BALANCE_SPLIT_BYTES),
                                          .split_load = node_balance_setting(node, BALANCE_SPLIT_OPS)};
    out->goals.one_threshold = rule_is_off(node->members[0]->spec, BALANCE_ONE_THRESHOLD);
    struct goal_entry goal;
    for (uint64_t place = 0; node_goal_at(node, place, &goal); place++)
        take_goal(node, goal, out);
    balance_describe_transfer_goals(node, &out->goals);
}

/* ---- nodes and groups ---- */

uint32_t balance_node_ids(const struct node *node, uint32_t out[BALANCE_NODES_MAX])
{
    return node_cluster_nodes(node, out);
}

static struct placement_node describe_node(const struct node *node, uint32_t id)
{
    const struct node_figures *figures = node_figures_of(node, id);
    struct cluster_node listed = {0};
    (void)node_cluster_node(node, id, &listed);
    const struct replica *replica = node_replica(node, id);
    bool takes_no_seat = replica != NULL && !replica->promoted;
    struct placement_node described = {.id = id,
                                       .health = listed.up ? PLACEMENT_UP : PLACEMENT_DOWN,
                                       .draining = takes_no_seat || (listed.seat.flags & SEAT_LEAVES) != 0,
                                       .is_replica = takes_no_seat};
    if (figures != NULL) {
        described.health = (enum placement_health)figures->health;
        if (!rule_is_off(node->members[0]->spec, BALANCE_ZONES_IGNORED))
            described.zone = crc32c(0, figures->zone, strlen(figures->zone));
        described.machine = figures->machine;
        described.capacity_bytes = figures->capacity_bytes;
        described.used_bytes = figures->used_bytes;
        described.split_capacity_bytes = figures->split_capacity_bytes;
        described.disk_is_full = figures->disk_is_full;
        described.disk_room_bytes = figures->disk_room_bytes;
    }
    if (figures != NULL && member_level(node->members[0]) >= LEVEL_LARGE) { /* older nodes put something else there */
        described.bytes_max = figures->bytes_max;
        described.resident_bytes_max = figures->resident_bytes_max;
    }
    return described;
}

static void list_seats(const struct placement_cluster *cluster, const struct roster *roster, enum seat_flag flag,
                       struct placement_members *out)
{
    for (uint32_t i = 0; i < roster->seat_count; i++)
        if ((roster->seats[i].flags & flag) != 0 && placement_node_of(cluster, roster->seats[i].node) != NULL)
            placement_add(out, roster->seats[i].node);
}

static void describe_group(const struct node *node, struct placement_cluster *cluster, struct placement_group group)
{
    const struct group_figures *figures = node_group_figures(node, group.number);
    struct roster roster;
    if (!node_roster(node, group.number, &roster))
        return;
    list_seats(cluster, &roster, SEAT_MEMBER, &group.members);
    list_seats(cluster, &roster, SEAT_PLANNED, &group.planned);
    uint32_t leader = roster.planned_first != 0 ? roster.planned_first : node_group_leader(node, group.number);
    bool fits = placement_has(&group.members, leader) || placement_has(&group.planned, leader);
    bool is_measured = figures != NULL ? figures->leader != 0 : !balance_of(node)->active;
    group.leader = fits && (is_measured || group.planned.count > 0) ? leader : 0;
    group.sheds = group.leader != 0 && figures != NULL &&
                  (figures->sheds || (group.kind == PLACEMENT_SHARD && figures->slots != placement_slots(&group)));
    balance_describe_transfer(node, &group);
    group.sheds &= group.transfer.number == 0;
    group.bytes = figures != NULL ? figures->bytes : 0;
    group.coolable_parts = figures != NULL ? figures->coolable_parts : 0;
    group.load = figures != NULL ? figures->load : 0;
    group.held_back = figures != NULL && figures->held_back;
    group.has_busy_slot = figures != NULL && figures->has_busy_slot;
    cluster->groups[cluster->group_count++] = group;
}

/* One node cannot reconfigure a PBFT group, and other protocols have no leader to transfer. */
static bool may_transfer(const struct directory_group *group)
{
    return strcmp(group->protocol, "raft") == 0 || strcmp(group->protocol, "paxos") == 0;
}

static bool has_goal_of_kind(const struct node *node, enum goal_kind kind)
{
    struct goal_entry goal;
    for (uint64_t place = 0; node_goal_at(node, place, &goal); place++)
        if (goal.kind == kind)
            return true;
    return false;
}

static enum placement_kind kind_of(const struct directory_group *group, bool tends)
{
    if (directory_is_shard(group))
        return PLACEMENT_SHARD;
    bool serves = group->prefix_size > 0 || strcmp(group->service, NAMES_SERVICE) == 0 ||
                  strcmp(group->service, BROKER_SERVICE) == 0;
    return serves && tends ? PLACEMENT_TENDED : PLACEMENT_FIXED;
}

static void mark_splitting(const struct directory *directory, struct placement_cluster *cluster)
{
    for (uint32_t i = 0; directory->groups != NULL && i < directory->count; i++) {
        const struct directory_shard *heir = &directory->groups[i].shard;
        struct placement_group *parent = heir->standing == SHARD_RESERVED ? placement_group_of(cluster, heir->parent)
                                                                          : NULL;
        if (parent != NULL)
            parent->splitting = true;
    }
}

bool node_describe_cluster(const struct node *node, struct heap *heap, struct placement_cluster *out)
{
    const struct directory *directory = &node->directory;
    const struct member *first = node->members[0];
    uint32_t ids[BALANCE_NODES_MAX], count = balance_node_ids(node, ids);
    *out = (struct placement_cluster){.nodes = heap_alloc(heap, count * sizeof *out->nodes),
                                      .groups = heap_alloc(heap, (DIRECTORY_GROUPS_MAX + 1) * sizeof *out->groups)};
    if (out->nodes == NULL || out->groups == NULL || count == 0)
        return false;
    for (; out->node_count < count; out->node_count++)
        out->nodes[out->node_count] = describe_node(node, ids[out->node_count]);
    const struct directory_shard *own = directory_shard_of(directory, 0);
    describe_group(
        node, out,
        (struct placement_group){.kind = own->first_slot < own->end_slot ? PLACEMENT_UNSHARDED : PLACEMENT_VOTERS,
                                 .first_slot = own->first_slot,
                                 .end_slot = own->end_slot});
    /* Without shards a node serves only the groups that it hosts. And `lockstep member` chooses members itself. */
    bool tends = directory_is_sharded(directory) && !has_goal_of_kind(node, GOAL_INTENT);
    for (const struct directory_group *at = directory->groups; at != NULL && at < directory->groups + directory->count;
         at++)
        if (at->shard.standing != SHARD_RESERVED && may_transfer(at))
            describe_group(node, out,
                           (struct placement_group){.number = at->number,
                                                    .kind = kind_of(at, tends),
                                                    .first_slot = at->shard.first_slot,
                                                    .end_slot = at->shard.end_slot});
    mark_splitting(directory, out);
    describe_goals(node, out);
    return out->group_count > 0 &&
           (!first->role->has_state || kv_groups_keyspace(first->service, first->service_self) != NULL);
}

bool node_figures_are_whole(const struct node *node)
{
    uint32_t ids[BALANCE_NODES_MAX], count = balance_node_ids(node, ids);
    for (uint32_t i = 0; i < count; i++)
        if (node_figures_of(node, ids[i]) == NULL)
            return false;
    return true;
}
