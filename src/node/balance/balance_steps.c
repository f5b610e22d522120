/* Having the steps of placement taken, and deleting the goals that are reached or impossible. */
#include "node/balance/balance_internal.h"

enum {
    ORDER_AGAIN_MS = 1500, /* if nothing has come of an order */
    FRESH_MS = 700,        /* for which a new leader stays */
    LOOK_AGAIN_MS = 2000,  /* although no input seems to have changed */
    IDLE_MS_A_GROUP = 8,   /* by which that is longer at an idle node */
};

/* ---- at the leader of the group ---- */

void balance_hears_order(struct node *node, const struct balance_order *order)
{
    struct member_plan plan = {.group = order->group, .k = PLAN_K_KEPT, .first = order->leader, .stay = true};
    struct span rest = order->members;
    struct roster roster;
    char why[NODE_WHY_SIZE];
    if (!node_hosts(node, order->group) || !node_roster(node, order->group, &roster) ||
        roster.version != order->version)
        return;
    for (const uint8_t *id; plan.member_count < ROSTER_MEMBERS_MAX && (id = span_take(&rest, 4)) != NULL;)
        plan.members[plan.member_count++] = load_u32(id);
    if (plan.member_count > 0 && plan.member_count != roster_list(&roster, SEAT_MEMBER, NULL))
        plan.k = (plan.member_count - 1) / 2;
    plan.stay = plan.provisional = order->group == 0;
    (void)node_plan(node, &plan, NODE_COOKIE_OWN, why); /* after a refusal the balancer decides again */
}

/* ---- at the leader of `default` ---- */

static bool is_of_transfer(const struct placement_step *step)
{
    return step->action == PLACEMENT_TRANSFER || step->action == PLACEMENT_STOP;
}

/* It changes when that step shows. */
static uint64_t version_of(const struct node *node, const struct placement_group *group,
                           const struct placement_step *step)
{
    return is_of_transfer(step) ? node->directory.version : node_roster_version(node, group->number);
}

/* A node that is not ready would take a new shard for one in which it may have voted and forgotten, and two such
 * members never elect a leader. A learner is ready soon after it has become a follower. */
static bool members_are_ready(struct node *node, const struct placement_members *members)
{
    const struct lane *lane = &node->members[0]->lanes[0];
    char why[NODE_WHY_SIZE];
    for (uint32_t i = 0; i < members->count; i++) {
        struct cluster_node listed;
        if (!node_cluster_node(node, members->nodes[i], &listed))
            return false;
        if (listed.ready)
            continue;
        bool is_learner = listed.seat.flags == 0;
        listed.seat.flags = SEAT_FOLLOWS;
        if (is_learner && lane_has_passed(lane, balance_of(node)->goals_end) &&
            node_admit(node, &listed.seat, NODE_COOKIE_OWN, why))
            balance_of(node)->goals_end = lane->next_number;
        return false;
    }
    return true;
}

static void give_order(struct node *node, const struct placement_group *group, const struct placement_step *step)
{
    uint8_t members[4 * PLACEMENT_MEMBERS_MAX];
    uint32_t to = node_group_leader(node, group->number);
    struct watch *watch = balance_watch(node, group->number);
    if (watch == NULL || (to == 0 && !is_of_transfer(step)) ||
        (watch->quiet_ns > node->now_ns && watch->version == version_of(node, group, &watch->step)))
        return;
    if (step->action == PLACEMENT_TRANSFER && step->receiver == 0 && !members_are_ready(node, &step->members))
        return;
    watch->quiet_ns = node->now_ns + ORDER_AGAIN_MS * NS_PER_MS;
    watch->version = version_of(node, group, step);
    watch->step = *step;
    for (uint32_t i = 0; i < step->members.count; i++)
        store_u32(members + (size_t)4 * i, step->members.nodes[i]);
    if (is_of_transfer(step))
        balance_order_transfer(node, group, step);
    else
        balance_send(node, to, BALANCE_ORDER,
                     &(struct balance_order){group->number, node_roster_version(node, group->number), step->leader,
                                             span_of(members, (size_t)4 * step->members.count)});
}

/* A step that was ordered a moment ago does not show yet. A new leader shows even later than the new roster. If the
 * former leader were counted until then, it would lose a second group, and the two would go back and forth for ever.
 * Likewise if nobody were counted while the group has no leader: the new one would be given a second group. */
static bool is_pending(const struct node *node, const struct placement_group *group, const struct watch *watch)
{
    const struct placement_step *step = &watch->step;
    if (is_of_transfer(step)) /* balance_plan waits until it shows */
        return false;
    if (watch->version == version_of(node, group, step))
        return watch->quiet_ns > node->now_ns;
    bool awaits_leader = group->leader == step->node || group->leader == 0;
    return watch->quiet_ns + node_travel_ns(node) > node->now_ns && step->action == PLACEMENT_LEAD && awaits_leader &&
           group->planned.count == 0 && placement_same(&group->members, &step->members);
}

/* Returns true if any group is busy or has to wait. */
static bool add_recent_orders(struct node *node, struct placement_cluster *cluster)
{
    bool busy = false;
    for (struct placement_group *group = cluster->groups; group < cluster->groups + cluster->group_count; group++) {
        const struct watch *watch = balance_watch(node, group->number);
        bool pending = watch != NULL && is_pending(node, group, watch);
        group->fresh = watch != NULL && node->now_ns - watch->led_ns < FRESH_MS * NS_PER_MS;
        if (pending && watch->step.action != PLACEMENT_CANCEL) {
            group->planned = watch->step.members;
            group->leader = watch->step.leader;
        }
        for (uint32_t i = group->planned.count; i-- > 0;) /* a node may have left since the order */
            if (placement_node_of(cluster, group->planned.nodes[i]) == NULL)
                group->leader = group->planned.count = 0;
        busy |= group->splitting || group->transfer.number != 0 || group->sheds || group->planned.count > 0 ||
                group->fresh || group->leader == 0;
    }
    return busy;
}

bool balance_delete_goal(struct buffer *changes, enum goal_kind kind, uint32_t number)
{
    return goal_append(changes, (struct goal_entry){(uint8_t)kind, number, {0}});
}

static bool give_up(const struct node *node, const struct placement_cluster *cluster, const struct placement_step *step,
                    struct buffer *changes)
{
    const struct placement_group *group = placement_group_of(cluster, step->group);
    char text[PLACEMENT_TEXT_SIZE];
    bool good = goal_append(
        changes, (struct goal_entry){GOAL_FAILURE, group->number, span_string(placement_describe(group, step, text))});
    if (step->action == PLACEMENT_REFUSE_MOVE)
        return good && balance_delete_goal(changes, GOAL_MOVE, group->number);
    return good && balance_drop_requests(node, group, changes);
}

static bool delete_reached(const struct node *node, const struct placement_cluster *cluster, struct buffer *changes)
{
    uint8_t number[8];
    bool good = true;
    store_u64(number, node_cluster_number(node));
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++) {
        if (placement_is_ordinary(at) && at->transfer.number == 0 &&
            placement_is_cut(&cluster->goals.cuts, at->first_slot))
            good &= balance_delete_goal(changes, GOAL_CUT, at->first_slot);
        if (at->planned.count == 0 && at->requested.count > 0 && placement_same(&at->requested, &at->members))
            good &= balance_delete_goal(changes, GOAL_MOVE, at->number) &&
                    goal_append(changes, (struct goal_entry){GOAL_PIN, at->number, span_of(number, sizeof number)});
    }
    return good && balance_delete_reached_transfers(node, cluster, changes);
}

/* An operator's request may be ordered before these changes, which would then delete it unseen. So they apply only to
 * the goals that they were made for. Otherwise the next round decides again. */
void balance_change_goals(struct node *node, struct span changes)
{
    struct lane *lane = &node->members[0]->lanes[0];
    if (changes.size == 0 || !lane_has_passed(lane, balance_of(node)->goals_end) || !node_request_room(node, 0, false))
        return;
    struct buffer list = {.heap = node->heap};
    struct buffer *out = node_request_begin(node, 0, false);
    if (goal_append_condition(&list, node_goals_version(node)) && buffer_append(&list, changes.data, changes.size) &&
        goals_command(out, buffer_span(&list)))
        node_request_commit(node, 0, false, NODE_COOKIE_OWN);
    else
        node_request_abandon(node, 0, false);
    buffer_free(&list);
    balance_of(node)->goals_end = lane->next_number;
}

/* Unless the operator has asked for a number of shards, the cluster keeps as many as it had before the balancer split
 * one by itself. So that number is stored first. */
static bool must_note_count(const struct placement_cluster *cluster, const struct placement_step *step)
{
    return step->action == PLACEMENT_TRANSFER && step->reason != PLACEMENT_REQUESTED && cluster->goals.shards_min == 0;
}

static bool note_count(struct placement_cluster *cluster, struct buffer *changes)
{
    uint8_t count[8];
    store_u64(count, placement_divide(cluster, 0, SLOT_COUNT, 0));
    return goal_append(changes, (struct goal_entry){GOAL_SETTING, BALANCE_MIN_SHARDS, span_of(count, sizeof count)});
}

/* Returns true if nothing is left to do. */
static bool take_steps(struct node *node, struct placement_cluster *cluster, struct placement_step *steps)
{
    struct buffer changes = {.heap = node->heap};
    bool good = balance_watch_transfers(node, cluster, &changes);
    bool revises = changes.size > 0; /* the goals, so those in `cluster` must not be followed */
    bool busy = add_recent_orders(node, cluster);
    good &= revises || delete_reached(node, cluster, &changes);
    int count = revises ? 0 : placement_next(cluster, node->heap, steps);
    for (int i = 0; i < count; i++) {
        if (must_note_count(cluster, &steps[i]))
            good &= note_count(cluster, &changes);
        else if (!placement_is_report(&steps[i]))
            give_order(node, placement_group_of(cluster, steps[i].group), &steps[i]);
        else if (steps[i].action != PLACEMENT_WAIT)
            good &= give_up(node, cluster, &steps[i], &changes);
        busy |= !placement_is_report(&steps[i]);
    }
    good &= revises || prefix_keeper_decide(node, cluster, &changes);
    if (!busy && !revises && count >= 0 && cluster->goals.thorough)
        good &= balance_delete_goal(&changes, GOAL_SETTING, BALANCE_THOROUGH);
    if (good)
        balance_change_goals(node, buffer_span(&changes));
    if (revises)
        balance_of(node)->transfers_end = balance_of(node)->goals_end;
    busy |= changes.size > 0;
    buffer_free(&changes);
    return !busy;
}

/* A node that joined before there were shards gets shards too. As a learner it would be missing from the map of slots,
 * and would get no messages of topics. */
static void settle_learners(struct node *node)
{
    const struct lane *lane = &node->members[0]->lanes[0];
    if (lane_has_passed(lane, balance_of(node)->goals_end) && node_let_learner_follow(node))
        balance_of(node)->goals_end = lane->next_number;
}

void balance_plan(struct node *node)
{
    struct balance *balance = balance_of(node);
    uint64_t inputs = balance->digest + node_group_changes(node) + node_roster_changes(node) +
                      node->members[0]->state_index;
    int64_t again_ms = LOOK_AGAIN_MS + (node_is_idle(node) ? (int64_t)balance->group_count * IDLE_MS_A_GROUP : 0);
    if ((inputs == balance->planned_for && node->now_ns - balance->planned_ns < again_ms * NS_PER_MS) ||
        !balance_transfers_show(node))
        return;
    struct placement_cluster cluster;
    bool known = node_describe_cluster(node, node->heap, &cluster);
    struct placement_step *steps = heap_alloc(node->heap, cluster.group_count * sizeof *steps);
    balance->planned_for = known && steps != NULL && take_steps(node, &cluster, steps) ? inputs : 0;
    balance->planned_ns = node->now_ns;
    if (directory_is_sharded(&node->directory))
        settle_learners(node);
    heap_free(node->heap, steps);
    heap_free(node->heap, cluster.groups);
    heap_free(node->heap, cluster.nodes);
}
