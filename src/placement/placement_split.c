/* When to split, and where to cut (rules 2 and 4 of placement.h). */
#include "placement/placement_internal.h"

enum {
    /* Narrower shards do not split by themselves. No split helps against one huge key. */
    HOT_SLOTS_MIN = 128,
    LARGE_SLOTS_MIN = 16,
    LARGE_BYTES_MIN = 64 << 20, /* a small capacity does not lower the limit of a shard's size below this */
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
static bool is_large(const struct work *work, const struct placement_group *group)
{
    uint64_t limit = work->goals->split_bytes;
    for (uint32_t i = 0; i < group->members.count; i++) {
        uint64_t quarter = credible_capacity(account_of(work, group->members.nodes[i])->node) / 4;
        uint64_t own = quarter > LARGE_BYTES_MIN ? quarter : LARGE_BYTES_MIN;
        if (quarter > 0 && own < limit)
            limit = own;
    }
    return limit > 0 && group->bytes > limit;
}

/* A split helps only if the shard alone has clearly more than one node's share of the load. */
static bool is_hot(const struct work *work, const struct placement_group *group)
{
    return work->goals->split_load > 0 && group->load > work->goals->split_load && !group->has_busy_slot &&
           2 * group->load * work->usable_count > 3 * work->total_load &&
           group->end_slot - group->first_slot >= HOT_SLOTS_MIN;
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
    bool large = is_large(work, group);
    if (!large && !is_hot(work, group))
        return;
    struct placement_step half = {.reason = large ? PLACEMENT_LARGE : PLACEMENT_HOT};
    transfer_choose_edge(group, group->end_slot - (group->first_slot + group->end_slot) / 2, &half);
    transfer_to_new_shard(work, group, half);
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
