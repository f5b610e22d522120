/* The order of the rules, and the accounts of what each node has (placement.h).
 *
 * Evenness is measured by weight. A copy of a shard weighs one unit, up to one more for an average shard's bytes, and
 * up to one more for an average shard's load. Bytes and load count fully only when the average is well above a floor,
 * so that a few keys or commands move nothing. */
#include "base/compare.h"
#include "base/error.h"
#include "placement/placement_internal.h"

enum {
    FLOOR_BYTES = 4 << 20,
    FLOOR_LOAD = 2000,
    DISK_TIMES = 3, /* a copy is on the disk in two checkpoints, and in the log */
};

struct placement_goals placement_usual_goals(void)
{
    return (struct placement_goals){.automatic = true,
                                    .copies = 3,
                                    .moves_max = 4,
                                    .groups_max = 1000,
                                    .split_bytes = UINT64_C(2) << 30,
                                    .split_load = 20000};
}

/* ---- accounts ---- */

static uint64_t resident_part(const struct placement_group *like, uint64_t bytes)
{
    return bytes - bytes / PLACEMENT_COOLABLE_PARTS * like->coolable_parts;
}

bool account_has_room(const struct account *account, const struct placement_group *like, uint64_t bytes,
                      uint32_t percent)
{
    const struct placement_node *node = account->node;
    if (node->disk_room_bytes != 0 && account->arriving_bytes + bytes > node->disk_room_bytes / DISK_TIMES)
        return false;
    if (node->resident_bytes_max != 0 &&
        account->resident_bytes + resident_part(like, bytes) > node->resident_bytes_max / 100 * percent)
        return false;
    uint64_t most = larger(node->capacity_bytes, node->bytes_max);
    return most == 0 || node->used_bytes + account->arriving_bytes + bytes <= most / 100 * percent;
}

void account_receive(struct account *account, const struct placement_group *like, uint64_t bytes)
{
    account->arriving_bytes += bytes;
    account->resident_bytes += resident_part(like, bytes);
}

static uint32_t minus_one(uint32_t count)
{
    return count > 0 ? count - 1 : 0;
}

/* Enters a change from the group's present members to `next`. */
static void enter_move(struct work *work, const struct placement_group *group, const struct placement_members *next)
{
    int64_t weight = standing_of(work, group)->weight;
    bool copies = false;
    for (uint32_t i = 0; i < next->count; i++) {
        if (placement_has(&group->members, next->nodes[i]))
            continue;
        struct account *account = account_of(work, next->nodes[i]);
        account->weight += weight;
        account_receive(account, group, group->bytes);
        account->arrivals++;
        copies = true;
    }
    for (uint32_t i = 0; i < group->members.count; i++) {
        if (placement_has(next, group->members.nodes[i]))
            continue;
        account_of(work, group->members.nodes[i])->weight -= weight;
        account_of(work, group->members.nodes[i])->leaving_bytes += group->bytes;
    }
    if (copies)
        work->moves_left = minus_one(work->moves_left);
    else
        work->quick_left = minus_one(work->quick_left);
}

void work_take(struct work *work, const struct placement_group *group, struct placement_step step)
{
    struct standing *standing = standing_of(work, group);
    step.group = group->number;
    work->steps[work->step_count++] = step;
    standing->taken = standing->stepped = true;
    if (step.action == PLACEMENT_TRANSFER)
        transfer_enter_step(work, group, &step);
    if (step.action != PLACEMENT_MOVE && step.action != PLACEMENT_LEAD)
        return;
    enter_move(work, group, &step.members);
    account_of(work, group->leader)->leading -= standing->leading;
    account_of(work, step.leader)->leading += standing->leading;
    account_of(work, group->leader)->led_load -= group->load;
    account_of(work, step.leader)->led_load += group->load;
}

/* It is about to be dropped. */
static bool is_emptied(const struct placement_group *group)
{
    return group->kind == PLACEMENT_SHARD && placement_slots(group) == 0 && group->transfer.number == 0;
}

static void weigh(struct work *work)
{
    const struct placement_cluster *cluster = work->cluster;
    uint64_t bytes = 0, count = 0;
    for (uint32_t i = 0; i < cluster->group_count; i++) {
        if (cluster->groups[i].kind == PLACEMENT_VOTERS)
            continue;
        bytes += cluster->groups[i].bytes;
        work->total_load += cluster->groups[i].load;
        count++;
    }
    for (uint32_t i = 0; i < cluster->group_count && count > 0; i++) {
        const struct placement_group *group = &cluster->groups[i];
        /* Every node has a copy of `default`, and its leader has little to do. */
        if (group->kind == PLACEMENT_VOTERS || is_emptied(group))
            continue;
        uint64_t leading = WEIGHT_UNIT + group->load * WEIGHT_UNIT / (work->total_load / count + FLOOR_LOAD);
        work->standings[i].leading = (int64_t)leading;
        work->standings[i].weight = (int64_t)(leading + group->bytes * WEIGHT_UNIT / (bytes / count + FLOOR_BYTES));
    }
}

static void enter_group(struct work *work, const struct placement_group *group)
{
    struct standing *standing = standing_of(work, group);
    bool is_on_all = group->kind == PLACEMENT_UNSHARDED;
    for (uint32_t i = 0; i < group->members.count && !is_on_all; i++)
        account_of(work, group->members.nodes[i])->weight += standing->weight;
    uint64_t resident = resident_part(group, group->bytes);
    if (is_on_all || group->kind == PLACEMENT_VOTERS)
        for (uint32_t i = 0; i < work->cluster->node_count; i++)
            work->accounts[i].resident_bytes += resident;
    else
        for (uint32_t i = 0; i < group->members.count; i++)
            account_of(work, group->members.nodes[i])->resident_bytes += resident;
    if (placement_is_ordinary(group))
        work->beginning_at[group->first_slot] = (uint16_t)(group - work->cluster->groups);
    if (placement_gives(group))
        transfer_enter_running(work, group);
    if (group->leader != 0) {
        account_of(work, group->leader)->leading += standing->leading;
        account_of(work, group->leader)->led_load += group->load;
    }
    if (group->planned.count > 0)
        enter_move(work, group, &group->planned);
    for (uint32_t i = 0; i < group->members.count && group->sheds; i++)
        account_of(work, group->members.nodes[i])->leaving_bytes += group->bytes;
    work->unsettled |= group->sheds || group->splitting;
    standing->taken = group->planned.count > 0 || group->splitting || group->leader == 0 || is_emptied(group);
}

/* A node that has been silent since the others started has named no machine. It counts as one of its own, or else the
 * loss of a machine could put two copies on another. That does not hold if all the others share one machine. */
static void count_domains(struct work *work)
{
    uint32_t unknown = 0;
    const struct placement_node *nodes = work->cluster->nodes, *end = nodes + work->cluster->node_count;
    for (const struct placement_node *node = nodes; node < end; node++) {
        if (node->is_replica)
            continue;
        bool new_machine = node->machine != 0, new_live_machine = is_usable(node), new_live_zone = is_usable(node);
        for (const struct placement_node *earlier = nodes; earlier < node; earlier++) {
            new_machine &= earlier->is_replica || earlier->machine != node->machine;
            new_live_machine &= !is_usable(earlier) || earlier->machine != node->machine;
            new_live_zone &= !is_usable(earlier) || earlier->zone != node->zone;
        }
        work->usable_count += is_usable(node);
        work->machine_count += new_machine;
        work->live_machine_count += new_live_machine;
        work->live_zone_count += new_live_zone;
        unknown += node->machine == 0;
    }
    work->machine_count += work->machine_count > 1 ? unknown : 0;
}

void work_end(struct work *work, struct heap *heap)
{
    heap_free(heap, work->accounts);
    heap_free(heap, work->standings);
    heap_free(heap, work->order);
    heap_free(heap, work->beginning_at);
}

bool work_begin(struct work *work, const struct placement_cluster *cluster, struct heap *heap)
{
    const struct placement_goals *goals = &cluster->goals;
    uint32_t listed = minus_one(cluster->group_count);
    *work = (struct work){.cluster = cluster,
                          .goals = goals,
                          .accounts = heap_alloc_zero(heap, cluster->node_count * sizeof(struct account)),
                          .standings = heap_alloc_zero(heap, cluster->group_count * sizeof(struct standing)),
                          .order = heap_alloc(heap, cluster->node_count * sizeof(struct account *)),
                          .beginning_at = heap_alloc_zero(heap, SLOT_COUNT * sizeof(uint16_t)),
                          .moves_left = goals->moves_max,
                          .quick_left = goals->moves_max > QUICK_STEPS_MAX ? goals->moves_max : QUICK_STEPS_MAX,
                          .groups_left = goals->groups_max > listed ? goals->groups_max - listed : 0};
    if (work->accounts == NULL || work->standings == NULL || work->order == NULL || work->beginning_at == NULL) {
        work_end(work, heap);
        return false;
    }
    for (uint32_t i = 0; i < cluster->node_count; i++)
        work->accounts[i].node = &cluster->nodes[i];
    count_domains(work);
    weigh(work);
    for (uint32_t i = 0; i < cluster->group_count; i++)
        enter_group(work, &cluster->groups[i]);
    return true;
}

/* ---- the rules ---- */

/* A reconfiguration of a group that is no shard may be the operator's own, so it gets more time. One of a fixed group
 * always is. */
static void cancel_if_hopeless(struct work *work, const struct placement_group *group)
{
    if (group->planned.count == 0 || group->kind == PLACEMENT_UNSHARDED || group->kind == PLACEMENT_FIXED)
        return;
    enum placement_health limit = group->kind == PLACEMENT_SHARD ? PLACEMENT_DOWN : PLACEMENT_DEAD;
    bool has_quorum = members_have_quorum(work, &group->planned);
    for (uint32_t i = 0; i < group->planned.count; i++) {
        const struct placement_node *node = account_of(work, group->planned.nodes[i])->node;
        bool is_new = !placement_has(&group->members, node->id);
        bool is_away = node->health >= limit && (!has_quorum || is_new);
        if (is_away || (is_new && node->disk_is_full && group->kind == PLACEMENT_SHARD)) {
            work_take(work, group,
                      (struct placement_step){.action = PLACEMENT_CANCEL,
                                              .reason = is_away ? PLACEMENT_NODE_DOWN : PLACEMENT_DISK_FULL,
                                              .node = node->id});
            return;
        }
    }
}

static void for_free_groups(struct work *work, void (*rule)(struct work *work, const struct placement_group *group))
{
    for (uint32_t i = 0; i < work->cluster->group_count; i++)
        if (!work->standings[i].taken)
            rule(work, &work->cluster->groups[i]);
}

/* A transfer may take long, so the rules before this one apply to its two shards too. */
static void leave_alone_if_transferring(struct work *work, const struct placement_group *group)
{
    standing_of(work, group)->taken = group->transfer.number != 0;
}

int placement_next(const struct placement_cluster *cluster, struct heap *heap, struct placement_step *steps)
{
    struct work work;
    if (!work_begin(&work, cluster, heap))
        return ERROR_NO_MEMORY;
    work.steps = steps;
    for (uint32_t i = 0; i < cluster->group_count; i++) {
        cancel_if_hopeless(&work, &cluster->groups[i]);
        transfer_stop_if_cancelled(&work, &cluster->groups[i]);
    }
    for_free_groups(&work, members_fulfil_request);
    for_free_groups(&work, members_rescue);
    for_free_groups(&work, members_restore);
    for_free_groups(&work, leave_alone_if_transferring);
    transfer_prefix(&work);
    for_free_groups(&work, transfer_as_requested);
    merge_as_requested(&work);
    for_free_groups(&work, replace_unfit_leader);
    if (applies_all_rules(&work)) {
        for_free_groups(&work, members_shape);
        for_free_groups(&work, split_if_overgrown);
        relieve_full_nodes(&work);
        if (!work.unsettled) {
            spread_copies(&work);
            spread_leaders(&work);
        }
        if (!work.unsettled)
            merge_if_small(&work);
    }
    for (uint32_t i = 0; i < cluster->group_count; i++)
        if (!work.standings[i].taken && work.standings[i].obstacle.action == PLACEMENT_WAIT)
            work_take(&work, &cluster->groups[i], work.standings[i].obstacle);
    work_end(&work, heap);
    return (int)work.step_count;
}
