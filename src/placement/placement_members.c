/* Which members a group should have (rules 2 and 3 of placement.h).
 *
 * A set of members has a cost, which is 0 if the group survives the loss of any one zone or machine. Members are added,
 * dropped and exchanged one at a time, each time in the cheapest way. The weights of the nodes only break ties. */
#include "placement/placement_internal.h"

enum { COST_CROWDED = 1000 }; /* of each copy too many on a machine: more than all other costs together */

struct excess {
    uint32_t crowded;         /* members beyond the limit of a machine */
    uint32_t machines, zones; /* members beyond those that a group can lose */
};

/* `size` is the number of members that the set will have when it is complete. */
static struct excess excess_of(const struct work *work, const struct placement_members *members, uint32_t size)
{
    const struct placement_node *nodes[PLACEMENT_MEMBERS_MAX];
    uint32_t machines = work->machine_count > 0 ? work->machine_count : 1;
    uint32_t limit = (size + machines - 1) / machines, spare = size > 2 ? (size - 1) / 2 : 1;
    struct excess excess = {0};
    for (uint32_t i = 0; i < members->count; i++) {
        uint32_t on_machine = 1, in_zone = 1;
        nodes[i] = account_of(work, members->nodes[i])->node;
        for (uint32_t earlier = 0; earlier < i; earlier++) {
            on_machine += nodes[i]->machine != 0 && nodes[earlier]->machine == nodes[i]->machine;
            in_zone += nodes[earlier]->zone == nodes[i]->zone;
        }
        excess.crowded += on_machine > limit;
        excess.machines += on_machine > spare;
        excess.zones += in_zone > spare;
    }
    return excess;
}

static uint32_t cost_at(const struct work *work, const struct placement_members *members, uint32_t size)
{
    struct excess excess = excess_of(work, members, size);
    return excess.crowded * COST_CROWDED + excess.machines + excess.zones;
}

uint32_t members_cost(const struct work *work, const struct placement_members *members)
{
    return cost_at(work, members, members->count);
}

uint32_t members_absent(const struct work *work, const struct placement_members *members)
{
    for (uint32_t i = 0; i < members->count; i++)
        if (account_of(work, members->nodes[i])->node->health != PLACEMENT_UP)
            return members->nodes[i];
    return 0;
}

bool members_have_quorum(const struct work *work, const struct placement_members *members)
{
    uint32_t up = 0;
    for (uint32_t i = 0; i < members->count; i++)
        up += account_of(work, members->nodes[i])->node->health == PLACEMENT_UP;
    return 2 * up > members->count;
}

/* ---- one member more or less ---- */

/* The best node to add to a set that is to have `size` members; 0 if none may be added. `group` may be NULL. */
static uint32_t best_newcomer(const struct work *work, const struct placement_group *group,
                              const struct placement_members *members, uint32_t size)
{
    const struct account *best = NULL;
    uint32_t best_cost = 0, crowded = excess_of(work, members, size).crowded;
    uint64_t bytes = group != NULL ? group->bytes : 0;
    bool needs_room = group != NULL && group->kind != PLACEMENT_VOTERS;
    for (const struct account *at = work->accounts; at < work->accounts + work->cluster->node_count; at++) {
        bool is_copied = group != NULL && placement_has(&group->copied, at->node->id);
        bool has_copy = group == NULL || placement_holds(group, at->node->id) || is_copied;
        if (!is_usable(at->node) || placement_has(members, at->node->id) ||
            (!has_copy && !account_has_room(at, group, bytes, BRIM_PERCENT)))
            continue;
        struct placement_members more = *members;
        placement_add(&more, at->node->id);
        uint32_t cost = cost_at(work, &more, size);
        if (cost / COST_CROWDED > crowded)
            continue;
        cost = 2 * cost +
               (needs_room && !is_copied && !account_has_room(at, group, has_copy ? 0 : bytes, ROOMY_PERCENT));
        cost = 2 * cost + (!has_copy && group->copied.count > 0);
        if (best == NULL || cost < best_cost || (cost == best_cost && at->weight < best->weight)) {
            best = at;
            best_cost = cost;
        }
    }
    return best != NULL ? best->node->id : 0;
}

static bool is_placed(const struct placement_group *group)
{
    return group->kind == PLACEMENT_SHARD || group->kind == PLACEMENT_VOTERS;
}

static bool must_go(const struct work *work, const struct placement_group *group, const struct placement_node *node)
{
    if (node->health == PLACEMENT_DEAD && applies_all_rules(work))
        return is_placed(group) || group->kind == PLACEMENT_TENDED;
    return is_placed(group) && (node->draining || (node->disk_is_full && applies_all_rules(work)));
}

static enum placement_reason why_it_goes(const struct placement_node *node)
{
    if (node->draining)
        return PLACEMENT_NODE_DRAINS;
    return node->health == PLACEMENT_DEAD ? PLACEMENT_NODE_DEAD : PLACEMENT_DISK_FULL;
}

/* The best member to drop, other than `kept`, from a set that is to have `size` members. */
static uint32_t best_leaver(const struct work *work, const struct placement_group *group,
                            const struct placement_members *members, uint32_t size, uint32_t kept)
{
    const struct account *best = NULL;
    uint32_t best_cost = 0;
    int64_t best_weight = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        const struct account *at = account_of(work, members->nodes[i]);
        struct placement_members fewer = *members;
        placement_remove(&fewer, at->node->id);
        uint32_t cost = must_go(work, group, at->node) ? 0 : 1 + 2 * cost_at(work, &fewer, size) + is_usable(at->node);
        int64_t weight = 2 * at->weight + (at->node->id != group->leader);
        if (at->node->id != kept && (best == NULL || cost < best_cost || (cost == best_cost && weight > best_weight))) {
            best = at;
            best_cost = cost;
            best_weight = weight;
        }
    }
    return best != NULL ? best->node->id : 0;
}

/* The cheapest set of that size among the usable nodes. It is smaller if there are too few of them. */
static struct placement_members ideal_members(const struct work *work, uint32_t size)
{
    struct placement_members members = {0};
    for (uint32_t node; members.count < size && (node = best_newcomer(work, NULL, &members, size)) != 0;)
        placement_add(&members, node);
    return members;
}

static uint32_t least_cost(struct work *work, uint32_t size)
{
    if (work->least_cost[size] == 0) {
        struct placement_members ideal = ideal_members(work, size);
        work->least_cost[size] = 1 + cost_at(work, &ideal, size);
    }
    return work->least_cost[size] - 1;
}

/* Where too few nodes are fit, it shares the giver's members, and is repaired together with it. */
struct placement_members members_of_new_shard(const struct work *work, const struct placement_group *giver,
                                              uint64_t bytes)
{
    const struct placement_group piece = {
        .kind = giver->kind, .members = giver->members, .coolable_parts = giver->coolable_parts, .bytes = bytes};
    struct placement_members members = {0};
    uint32_t size = work->goals->copies;
    for (uint32_t node; members.count < size && (node = best_newcomer(work, &piece, &members, size)) != 0;)
        placement_add(&members, node);
    size = size < giver->members.count ? size : giver->members.count;
    for (enum placement_health health = PLACEMENT_UP; health <= PLACEMENT_DEAD; health++)
        for (uint32_t i = 0; i < giver->members.count && members.count < size; i++)
            if (account_of(work, giver->members.nodes[i])->node->health == health)
                placement_add(&members, giver->members.nodes[i]);
    return members;
}

/* ---- steps ---- */

static bool may_begin(const struct work *work, const struct placement_group *group,
                      const struct placement_members *next)
{
    bool copies = false;
    for (uint32_t i = 0; i < next->count; i++) {
        if (placement_has(&group->members, next->nodes[i]))
            continue;
        if (!account_takes_more(work, account_of(work, next->nodes[i])))
            return false;
        copies = true;
    }
    return (copies ? work->moves_left : work->quick_left) > 0;
}

void members_move(struct work *work, const struct placement_group *group, struct placement_step step)
{
    step.action = PLACEMENT_MOVE;
    step.leader = leader_among(work, group, &step.members);
    if (step.leader == 0 || !members_have_quorum(work, &step.members))
        return;
    standing_of(work, group)->taken = true;
    if (may_begin(work, group, &step.members))
        work_take(work, group, step);
}

/* Finds a reason why a node cannot become a member. */
static bool refuses(const struct work *work, const struct placement_group *group, uint32_t id,
                    enum placement_reason *reason)
{
    const struct placement_node *node = placement_node_of(work->cluster, id);
    if (node == NULL || node->health != PLACEMENT_UP)
        *reason = PLACEMENT_NODE_DOWN;
    else if (node->draining)
        *reason = PLACEMENT_NODE_DRAINS;
    else if (node->disk_is_full)
        *reason = PLACEMENT_DISK_FULL;
    else if (!account_has_room(account_of(work, id), group, group->bytes, BRIM_PERCENT))
        *reason = PLACEMENT_NO_ROOM;
    else
        return false;
    return true;
}

void members_fulfil_request(struct work *work, const struct placement_group *group)
{
    const struct placement_members *wanted = &group->requested;
    struct placement_step refusal = {
        .action = PLACEMENT_REFUSE_MOVE, .reason = PLACEMENT_NODE_DOWN, .members = *wanted};
    if (wanted->count == 0 || placement_same(wanted, &group->members))
        return;
    for (uint32_t i = 0; i < wanted->count && refusal.node == 0; i++)
        if (!placement_has(&group->members, wanted->nodes[i]) &&
            refuses(work, group, wanted->nodes[i], &refusal.reason))
            refusal.node = wanted->nodes[i];
    if (refusal.node == 0 && !members_have_quorum(work, wanted))
        refusal.node = members_absent(work, wanted);
    if (refusal.node != 0)
        work_take(work, group, refusal);
    else
        members_move(work, group, (struct placement_step){.reason = PLACEMENT_REQUESTED, .members = *wanted});
}

/* A group does not shrink because a node is dead, since that node may return. It does for one that drains, as long as
 * enough members remain. */
static bool may_drop(const struct work *work, const struct placement_group *group,
                     const struct placement_members *members, const struct placement_node *node)
{
    if (group->kind == PLACEMENT_SHARD)
        return members->count > work->goals->copies;
    return group->kind == PLACEMENT_VOTERS && node->draining && members->count > PLACEMENT_VOTERS_MIN;
}

void members_rescue(struct work *work, const struct placement_group *group)
{
    struct placement_step step = {.members = group->members};
    for (uint32_t i = 0; i < group->members.count; i++) {
        const struct placement_node *node = account_of(work, group->members.nodes[i])->node;
        if (!must_go(work, group, node))
            continue;
        enum placement_reason reason = why_it_goes(node);
        struct placement_members next = step.members;
        placement_remove(&next, node->id);
        bool drops = may_drop(work, group, &step.members, node);
        uint32_t newcomer = drops && group->kind == PLACEMENT_SHARD
                                ? 0
                                : best_newcomer(work, group, &next, step.members.count);
        if (newcomer == 0 && !drops) {
            standing_of(work, group)->obstacle =
                (struct placement_step){.action = PLACEMENT_WAIT, .reason = reason, .node = node->id};
            continue;
        }
        if (newcomer != 0)
            placement_add(&next, newcomer);
        step = (struct placement_step){.reason = reason, .node = node->id, .members = next};
    }
    if (step.node != 0)
        members_move(work, group, step);
}

/* As many voters as the group has, or more if it needs them to survive the failures that were asked for. */
static uint32_t voters_asked(const struct work *work, const struct placement_members *present)
{
    uint32_t count = 2 * work->goals->asked_k + 1;
    count = count > present->count ? count : present->count;
    count = count > PLACEMENT_VOTERS_MIN ? count : PLACEMENT_VOTERS_MIN;
    return count < PLACEMENT_VOTERS_MAX ? count : PLACEMENT_VOTERS_MAX;
}

/* Can usable nodes fill the set up to that size, so that it still survives the loss of a zone or machine if it does? */
static bool grows_safely(const struct work *work, const struct placement_members *present, uint32_t size)
{
    struct placement_members more = *present;
    for (uint32_t node; more.count < size && (node = best_newcomer(work, NULL, &more, size)) != 0;)
        placement_add(&more, node);
    struct excess before = excess_of(work, present, present->count), after = excess_of(work, &more, size);
    return more.count == size && (before.zones > 0 || after.zones == 0) && (before.machines > 0 || after.machines == 0);
}

/* Four voters in three zones do not survive the loss of the zone that has two of them, but three voters do. A voter
 * that is absent makes the zones look different from what they are, so no vote is taken away then. */
static uint32_t voter_count(const struct work *work, const struct placement_members *present)
{
    uint32_t most = voters_asked(work, present), kept = present->count < most ? present->count : most;
    kept = kept > PLACEMENT_VOTERS_MIN ? kept : PLACEMENT_VOTERS_MIN;
    if (members_absent(work, present) != 0)
        return most > kept && grows_safely(work, present, most) ? most : kept;
    uint32_t possible = kept;
    for (uint32_t size = most; size >= PLACEMENT_VOTERS_MIN; size--) {
        struct placement_members ideal = ideal_members(work, size);
        struct excess excess = excess_of(work, &ideal, size);
        if (ideal.count < size && size <= kept)
            break;
        if (ideal.count < size)
            continue;
        if ((excess.zones == 0 || work->live_zone_count < 3) && (excess.machines == 0 || work->live_machine_count < 3))
            return size;
        possible = size > possible ? size : possible;
    }
    return possible;
}

/* Exchanges one member if that lowers the cost. */
static bool improve(const struct work *work, const struct placement_group *group, struct placement_members *members)
{
    struct placement_members best = *members;
    uint32_t cost = members_cost(work, members), best_cost = cost;
    int64_t best_weight = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        struct placement_members next = *members;
        placement_remove(&next, members->nodes[i]);
        uint32_t newcomer = cost_at(work, &next, members->count) < cost
                                ? best_newcomer(work, group, &next, members->count)
                                : 0;
        if (newcomer == 0)
            continue;
        placement_add(&next, newcomer);
        uint32_t next_cost = members_cost(work, &next);
        int64_t weight = account_of(work, members->nodes[i])->weight;
        if (next_cost < best_cost || (next_cost == best_cost && next_cost < cost && weight > best_weight)) {
            best = next;
            best_cost = next_cost;
            best_weight = weight;
        }
    }
    *members = best;
    return best_cost < cost;
}

void members_shape(struct work *work, const struct placement_group *group)
{
    if (!is_placed(group))
        return;
    uint32_t size = group->kind == PLACEMENT_SHARD ? work->goals->copies : voter_count(work, &group->members);
    struct placement_members next = group->members;
    while (next.count > size)
        placement_remove(&next, best_leaver(work, group, &next, size, 0));
    for (uint32_t node; next.count < size && (node = best_newcomer(work, group, &next, size)) != 0;)
        placement_add(&next, node);
    while (members_cost(work, &next) > least_cost(work, next.count) && improve(work, group, &next)) {
    }
    if (placement_same(&next, &group->members))
        return;
    bool resizes = next.count != group->members.count;
    members_move(
        work, group,
        (struct placement_step){.reason = resizes ? PLACEMENT_COPY_COUNT : PLACEMENT_DOMAINS, .members = next});
    work->unsettled |= resizes && group->kind == PLACEMENT_SHARD && standing_of(work, group)->taken;
}

/* A drain takes a vote away even while the balancer is paused, so the vote also returns then. */
void members_restore(struct work *work, const struct placement_group *group)
{
    struct standing *standing = standing_of(work, group);
    if (group->kind != PLACEMENT_VOTERS || group->members.count > 2 * work->goals->asked_k)
        return;
    if (voter_count(work, &group->members) > group->members.count)
        members_shape(work, group);
    if (standing->obstacle.action != PLACEMENT_WAIT)
        standing->obstacle = (struct placement_step){.action = PLACEMENT_WAIT, .reason = PLACEMENT_TOLERANCE};
}

/* ---- requests of the operator ---- */

enum placement_objection placement_judge(const struct placement_cluster *cluster, struct heap *heap,
                                         const struct placement_members *members)
{
    struct work work;
    if (!work_begin(&work, cluster, heap))
        return PLACEMENT_NO_MEMORY;
    struct placement_members ideal = ideal_members(&work, members->count);
    struct excess has = excess_of(&work, members, members->count), least = excess_of(&work, &ideal, members->count);
    work_end(&work, heap);
    if (has.crowded > 0 || (ideal.count == members->count && has.machines > least.machines))
        return PLACEMENT_SHARES_MACHINE;
    return ideal.count == members->count && has.zones > least.zones ? PLACEMENT_SHARES_ZONE : PLACEMENT_FINE;
}

uint32_t placement_leaver(const struct placement_cluster *cluster, struct heap *heap,
                          const struct placement_group *group, uint32_t node)
{
    struct work work;
    if (!work_begin(&work, cluster, heap))
        return 0;
    struct placement_members more = group->members;
    placement_add(&more, node);
    uint32_t leaver = best_leaver(&work, group, &more, group->members.count, node);
    work_end(&work, heap);
    return leaver;
}
