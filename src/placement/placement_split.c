/* When to split, and where to cut (rules 2 and 4 of placement.h). */
#include "base/compare.h"
#include "placement/placement_internal.h"

enum {
    /* Narrower shards do not split by themselves. No split helps against one huge key. */
    HOT_SLOTS_MIN = 128,
    LARGE_SLOTS_MIN = 16,
};

uint32_t cuts_within(const struct placement_cuts *cuts, const struct placement_group *group)
{
    uint32_t count = 0;
    for (uint32_t slot = group->first_slot + 1; slot < group->end_slot; slot++) {
        if (cuts->bits[slot / 8] == 0) /* as it nearly always is */
            slot |= 7;
        else
            count += placement_is_cut(cuts, slot);
    }
    return count;
}

uint32_t middle_cut(const struct placement_cuts *cuts, const struct placement_group *group)
{
    uint32_t count = cuts_within(cuts, group);
    for (uint32_t slot = group->first_slot + 1, seen = 0; count > 0; slot++)
        if (placement_is_cut(cuts, slot) && seen++ == count / 2)
            return slot;
    return 0;
}

/* A capacity far below the node's data is probably a mistyped maxmemory. That should not split all shards. */
static uint64_t credible_capacity(const struct placement_node *node)
{
    bool mistyped = node->capacity_bytes != 0 && node->capacity_bytes < node->used_bytes / 2;
    return mistyped ? node->split_capacity_bytes : node->capacity_bytes;
}

/* A shard must split while its nodes still have room for that. */
uint64_t split_bytes_on(const struct placement_cluster *cluster, const struct placement_members *members)
{
    uint64_t limit = cluster->goals.split_bytes;
    for (uint32_t i = 0; i < (members != nullptr ? members->count : cluster->node_count); i++) {
        const struct placement_node *node = members != nullptr ? placement_node_of(cluster, members->nodes[i])
                                                               : &cluster->nodes[i];
        uint64_t quarter = credible_capacity(node) / 4;
        if (quarter > 0 && (members != nullptr || is_usable(node)))
            limit = smaller(limit, larger(quarter, LARGE_BYTES_MIN));
    }
    return limit > 0 ? limit : UINT64_MAX;
}

/* A split can help only if the shard alone has clearly more than one node's share of the load. */
static bool is_hot(const struct work *work, const struct placement_group *group)
{
    return work->goals->split_load > 0 && group->load > work->goals->split_load && !group->has_busy_slot &&
           2 * group->load * work->usable_count > 3 * work->total_load &&
           group->end_slot - group->first_slot >= HOT_SLOTS_MIN;
}

/* Smaller shards make smaller batches, so half of the load must be able to go to a node that would then still lead
 * clearly less than the present leader does. That is a member of either half. NULL: there is none. */
static struct account *idler_node(const struct work *work, const struct placement_group *group,
                                  const struct placement_step *half)
{
    const struct placement_members heirs = members_of_new_shard(work, group, placement_bytes_of(group, half));
    uint64_t most = account_of(work, group->leader)->led_load / 100 * (100 - MARGIN_PERCENT);
    struct account *best = nullptr;
    for (struct account *at = work->accounts; at < work->accounts + work->cluster->node_count; at++)
        if (is_usable(at->node) && at->node->id != group->leader && at->led_load + group->load / 2 <= most &&
            (placement_has(&heirs, at->node->id) || placement_has(&group->members, at->node->id)) &&
            (best == nullptr || at->led_load < best->led_load))
            best = at;
    return best;
}

bool split_is_possible(const struct work *work, const struct placement_group *group)
{
    return placement_is_ordinary(group) && placement_slots(group) >= LARGE_SLOTS_MIN && !group->sheds &&
           !group->held_back && !placement_is_cut(&work->goals->joins, group->end_slot - 1) && work->groups_left > 0 &&
           members_absent(work, &group->members) == 0;
}

void split_if_overgrown(struct work *work, const struct placement_group *group)
{
    if (!split_is_possible(work, group))
        return;
    bool large = group->bytes > split_bytes_on(work->cluster, &group->members);
    if (!large && !is_hot(work, group))
        return;
    struct placement_step half = {.reason = large ? PLACEMENT_LARGE : PLACEMENT_HOT};
    transfer_choose_edge(group, group->end_slot - (group->first_slot + group->end_slot) / 2, &half);
    struct account *idler = large ? nullptr : idler_node(work, group, &half);
    if (idler != nullptr)
        idler->led_load += group->load / 2; /* so that the next busy shard does not count on it too */
    if (large || idler != nullptr)
        transfer_to_new_shard(work, group, half);
}

/* ---- how many ---- */

uint32_t placement_useful_shards(const struct placement_cluster *cluster)
{
    uint64_t nodes = 0, present = 0, bytes = 0;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        nodes += !cluster->nodes[i].draining && cluster->nodes[i].health != PLACEMENT_DEAD;
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++) {
        present += placement_is_ordinary(at);
        bytes += placement_is_ordinary(at) || at->kind == PLACEMENT_UNSHARDED ? at->bytes : 0;
    }
    nodes = larger(nodes, 1);
    uint64_t rounds = bytes / larger(split_bytes_on(cluster, nullptr) / 2, 1) / nodes + 1;
    return (uint32_t)larger(smaller(rounds * nodes, cluster->goals.groups_max / 2), present);
}

/* ---- where to cut ---- */

uint32_t next_border(const struct placement_cuts *borders, uint32_t slot, uint32_t end_slot)
{
    do
        slot++;
    while (slot < end_slot && !placement_is_cut(borders, slot));
    return slot;
}

/* Into how many pieces a range falls if none may be wider than `width`. */
static uint32_t pieces_of(uint32_t slots, uint32_t width)
{
    return (slots + width - 1) / width;
}

static uint32_t piece_count(const struct placement_cuts *borders, uint32_t first_slot, uint32_t end_slot,
                            uint32_t width)
{
    uint32_t count = 0;
    for (uint32_t slot = first_slot, end; slot < end_slot; slot = end) {
        end = next_border(borders, slot, end_slot);
        count += pieces_of(end - slot, width);
    }
    return count;
}

uint32_t placement_divide(struct placement_cluster *cluster, uint32_t first_slot, uint32_t end_slot, uint32_t count)
{
    struct placement_cuts borders = cluster->goals.cuts;
    for (uint32_t i = 0; i < cluster->group_count; i++)
        if (placement_is_ordinary(&cluster->groups[i]) || placement_is_halfway(&cluster->groups[i]))
            placement_cut(&borders, cluster->groups[i].first_slot);
    uint32_t before = piece_count(&borders, first_slot, end_slot, SLOT_COUNT);
    if (count < before || count > end_slot - first_slot)
        return before;
    /* Finds the least width that needs no more than `count` pieces. Some ranges may then take further pieces. */
    uint32_t low = 1, width = SLOT_COUNT;
    while (low < width) {
        uint32_t middle = (low + width) / 2;
        if (piece_count(&borders, first_slot, end_slot, middle) <= count)
            width = middle;
        else
            low = middle + 1;
    }
    uint32_t spare = count - piece_count(&borders, first_slot, end_slot, width);
    for (uint32_t slot = first_slot, end; slot < end_slot; slot = end) {
        end = next_border(&borders, slot, end_slot);
        uint32_t pieces = pieces_of(end - slot, width);
        for (; spare > 0 && pieces < pieces_of(end - slot, width - 1); spare--)
            pieces++;
        for (uint32_t piece = 0; piece < pieces; piece++)
            placement_cut(&cluster->goals.cuts, slot + (end - slot) * piece / pieces);
    }
    return before;
}
