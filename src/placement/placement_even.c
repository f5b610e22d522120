/* Full nodes, and the even spread of copies (rules 5 and 6 of placement.h).
 *
 * A copy moves for evenness only if the two nodes differ by more than it weighs. Each such move lowers the sum of the
 * squares of the nodes' weights, so the moves come to an end. None of them raises the cost of a shard's members. */
#include "base/sorted.h"
#include "placement/placement_internal.h"

enum { PIECE_PARTS_MAX = 8 }; /* a full node gives away at least an eighth of a shard */

struct shift {
    const struct placement_group *group; /* NULL: none was found */
    struct placement_members members;
    int64_t gain;
};

/* Puts the usable nodes into work.order, the lightest first. After the first call they are nearly in order. */
static void sort_by_weight(struct work *work, bool again)
{
    for (uint32_t i = 0, count = 0; i < work->cluster->node_count && !again; i++)
        if (is_usable(work->accounts[i].node))
            work->order[count++] = &work->accounts[i];
    for (uint32_t i = 1; i < work->usable_count; i++)
        sorted_insert(work->order, i, work->order[i], listed->weight > added->weight);
}

static bool may_leave(const struct work *work, const struct placement_group *group, const struct account *from)
{
    return group->kind == PLACEMENT_SHARD && !standing_of(work, group)->taken &&
           placement_has(&group->members, from->node->id) && members_absent(work, &group->members) == 0;
}

/* The lightest node below `weight_limit` that can take the copy; NULL if there is none. */
static const struct account *find_taker(const struct work *work, const struct placement_group *group,
                                        const struct account *from, int64_t weight_limit, struct placement_members *out)
{
    uint32_t cost = UINT32_MAX, percent = work->goals->one_threshold ? FULL_PERCENT : ROOMY_PERCENT;
    for (uint32_t i = 0; i < work->usable_count && work->order[i]->weight < weight_limit; i++) {
        const struct account *to = work->order[i];
        if (placement_has(&group->members, to->node->id) || !account_has_room(to, group, group->bytes, percent))
            continue;
        cost = cost != UINT32_MAX ? cost : members_cost(work, &group->members);
        *out = group->members;
        placement_remove(out, from->node->id);
        placement_add(out, to->node->id);
        if (members_cost(work, out) <= cost)
            return to;
    }
    return NULL;
}

/* False if the move has to wait for others. */
static bool take_shift(struct work *work, const struct shift *shift, const struct account *from,
                       enum placement_reason reason)
{
    uint32_t before = work->step_count;
    members_move(work, shift->group,
                 (struct placement_step){.reason = reason, .node = from->node->id, .members = shift->members});
    sort_by_weight(work, true);
    return work->step_count > before;
}

/* ---- full nodes ---- */

static bool is_full(const struct account *account)
{
    const struct placement_node *node = account->node;
    return node->capacity_bytes > 0 &&
           node->used_bytes > node->capacity_bytes / 100 * FULL_PERCENT + account->leaving_bytes;
}

/* The largest copy that another node can take. Moving one that is nearly empty would not help. */
static struct shift largest_shift(const struct work *work, const struct account *from)
{
    struct shift best = {.gain = (int64_t)(from->node->capacity_bytes / 4096)};
    struct placement_members members;
    for (uint32_t i = 0; i < work->cluster->group_count; i++) {
        const struct placement_group *group = &work->cluster->groups[i];
        if ((int64_t)group->bytes > best.gain && may_leave(work, group, from) &&
            find_taker(work, group, from, INT64_MAX, &members) != NULL)
            best = (struct shift){group, members, (int64_t)group->bytes};
    }
    return best;
}

/* Finds other nodes for a piece in place of `from`, and if possible in place of the other full ones too. */
static bool place_piece(const struct work *work, struct placement_group *piece, const struct account *from)
{
    const struct placement_members holders = piece->members;
    struct placement_members members;
    if (find_taker(work, piece, from, INT64_MAX, &members) == NULL)
        return false;
    piece->members = members;
    for (uint32_t i = 0; i < holders.count; i++) {
        const struct account *other = account_of(work, holders.nodes[i]);
        if (other != from && is_full(other) && find_taker(work, piece, other, INT64_MAX, &members) != NULL)
            piece->members = members;
    }
    return true;
}

/* Splits off the largest piece of the node's largest shard for which others have room. A capacity far below the node's
 * data is probably a mistyped maxmemory. */
static void split_onto_others(struct work *work, const struct account *from)
{
    const struct placement_group *largest = NULL, *groups = work->cluster->groups;
    uint64_t capacity = from->node->capacity_bytes;
    for (const struct placement_group *at = groups; at < groups + work->cluster->group_count; at++)
        if (at->bytes > (largest != NULL ? largest->bytes : capacity / FILLING_PARTS) && may_leave(work, at, from) &&
            split_is_possible(work, at))
            largest = at;
    if (largest == NULL || work->goals->split_bytes == 0 || capacity < from->node->used_bytes / 2)
        return;
    for (uint32_t parts = 2; parts <= PIECE_PARTS_MAX; parts *= 2) {
        uint32_t slots = placement_slots(largest) / parts;
        struct placement_group piece = {.members = largest->members,
                                        .coolable_parts = largest->coolable_parts,
                                        .bytes = placement_share(largest, slots)};
        if (!place_piece(work, &piece, from))
            continue;
        struct placement_step step = {.reason = PLACEMENT_NODE_FULL, .node = from->node->id, .members = piece.members};
        transfer_choose_edge(largest, slots, &step);
        transfer_in_turn(work, largest, step);
        return;
    }
}

void relieve_full_nodes(struct work *work)
{
    sort_by_weight(work, false);
    for (struct account *from = work->accounts; from < work->accounts + work->cluster->node_count; from++) {
        while (is_usable(from->node) && is_full(from) && work->moves_left > 0) {
            struct shift shift = largest_shift(work, from);
            if (shift.group == NULL)
                split_onto_others(work, from);
            if (shift.group == NULL || !take_shift(work, &shift, from, PLACEMENT_NODE_FULL))
                break;
        }
    }
}

/* ---- evenness ---- */

static struct shift best_shift(const struct work *work, const struct account *from)
{
    struct shift best = {0};
    struct placement_members members;
    for (uint32_t i = 0; i < work->cluster->group_count; i++) {
        const struct placement_group *group = &work->cluster->groups[i];
        if (!may_leave(work, group, from) || is_placed_by_hand(group))
            continue;
        int64_t weight = work->standings[i].weight, limit = from->weight - least_gap(work, weight, from->weight);
        const struct account *to = find_taker(work, group, from, limit, &members);
        if (to == NULL)
            continue;
        /* Of two equal copies, that of a follower moves. */
        int64_t gain = 2 * weight * (from->weight - to->weight - weight) + (group->leader != from->node->id);
        if (gain > best.gain)
            best = (struct shift){group, members, gain};
    }
    return best;
}

static struct account *heaviest(const struct work *work)
{
    for (uint32_t i = work->usable_count; i > 0; i--)
        if (!work->order[i - 1]->exhausted)
            return work->order[i - 1];
    return NULL;
}

void spread_copies(struct work *work)
{
    sort_by_weight(work, false);
    for (struct account *from; work->moves_left > 0 && (from = heaviest(work)) != NULL;) {
        if (from->weight - work->order[0]->weight <= least_gap(work, WEIGHT_UNIT, from->weight))
            return;
        struct shift shift = best_shift(work, from);
        from->exhausted = shift.group == NULL;
        if (shift.group != NULL && !take_shift(work, &shift, from, PLACEMENT_UNEVEN))
            return;
    }
}
