/* Splits by transfers, and the keys of a prefix (rules 2 and 4 of placement.h).
 *
 * Keys leave the giver as they reach the receiver. So a node that holds both needs no room for a transfer, and a shard
 * can always split on its own nodes. */
#include "placement/placement_internal.h"

enum { PEELED_PIECES_MAX = 32 }; /* beyond so many, several small pieces leave a shard in one transfer */

/* ---- accounts ---- */

static void enter_bytes(struct work *work, const struct placement_group *giver, const struct placement_members *to,
                        uint64_t bytes)
{
    for (struct account *at = work->accounts; at < work->accounts + work->cluster->node_count; at++) {
        bool gives = placement_holds(giver, at->node->id), receives = placement_has(to, at->node->id);
        account_receive(at, giver, receives && !gives ? bytes : 0);
        at->leaving_bytes += gives && !receives ? bytes : 0;
    }
    uint32_t *left = is_quick(bytes) ? &work->quick_left : &work->moves_left;
    *left -= *left > 0;
    work->transfer_count++;
    work->unsettled = true;
}

void transfer_enter_running(struct work *work, const struct placement_group *giver)
{
    const struct placement_transfer *transfer = &giver->transfer;
    const struct placement_group *receiver = placement_group_of(work->cluster, transfer->receiver);
    uint32_t left = transfer->end_slot - transfer->first_slot - transfer->moved_slots;
    uint32_t owned = placement_slots(giver) - transfer->moved_slots;
    if (receiver != NULL)
        enter_bytes(work, giver, &receiver->members,
                    owned > 0 && !receiver->has_prefix ? giver->bytes * left / owned : 0);
}

void transfer_enter_step(struct work *work, const struct placement_group *giver, const struct placement_step *step)
{
    const struct placement_group *receiver = step->receiver != 0 ? placement_group_of(work->cluster, step->receiver)
                                                                 : NULL;
    enter_bytes(work, giver, receiver != NULL ? &receiver->members : &step->members, placement_bytes_of(giver, step));
    if (receiver != NULL) {
        standing_of(work, receiver)->taken = true;
        return;
    }
    /* The two share what the giver weighs beyond an empty shard, so that the next new shard goes elsewhere. */
    int64_t share = (standing_of(work, giver)->weight - WEIGHT_UNIT) * (step->end_slot - step->slot) /
                    placement_slots(giver);
    for (uint32_t i = 0; i < step->members.count; i++)
        account_of(work, step->members.nodes[i])->weight += WEIGHT_UNIT + (share > 0 ? share : 0);
    work->groups_left -= work->groups_left > 0;
}

void transfer_in_turn(struct work *work, const struct placement_group *giver, struct placement_step step)
{
    step.action = PLACEMENT_TRANSFER;
    standing_of(work, giver)->taken = work->unsettled = true;
    if (!work->awaits_prefix && work->transfer_count < PLACEMENT_TRANSFERS_MAX &&
        (is_quick(placement_bytes_of(giver, &step)) ? work->quick_left : work->moves_left) > 0)
        work_take(work, giver, step);
}

void transfer_stop_if_cancelled(struct work *work, const struct placement_group *group)
{
    if (placement_gives(group) && group->transfer.cancelled && !standing_of(work, group)->stepped)
        work_take(work, group, (struct placement_step){.action = PLACEMENT_STOP, .reason = PLACEMENT_REQUESTED});
}

/* ---- splits ---- */

void transfer_choose_edge(const struct placement_group *giver, uint32_t slots, struct placement_step *step)
{
    step->slot = giver->top_stays ? giver->first_slot : giver->end_slot - slots;
    step->end_slot = step->slot + slots;
}

void transfer_to_new_shard(struct work *work, const struct placement_group *giver, struct placement_step step)
{
    step.members = members_of_new_shard(work, giver, placement_bytes_of(giver, &step));
    transfer_in_turn(work, giver, step);
}

/* The slot at which the piece begins that is to leave the top of a shard, or 0. Each key moves only once. Where there
 * are few keys that matters less than the number of steps in a row, so small pieces are halved, and go on side by side.
 */
static uint32_t top_piece(const struct placement_cuts *cuts, const struct placement_group *group)
{
    uint32_t count = cuts_within(cuts, group), chosen = 0;
    if (count == 0 || is_quick(group->bytes))
        return middle_cut(cuts, group);
    for (uint32_t slot = group->end_slot - 1; slot > group->first_slot; slot--) {
        if (!placement_is_cut(cuts, slot))
            continue;
        if (chosen != 0 && (count <= PEELED_PIECES_MAX || !is_quick(placement_share(group, group->end_slot - slot))))
            break;
        chosen = slot;
    }
    return chosen;
}

/* The same for `default`, from the bottom, so that the shards are numbered in the order of their slots. */
static uint32_t bottom_piece_end(const struct placement_cuts *cuts, const struct placement_group *group)
{
    uint32_t count = cuts_within(cuts, group), chosen = group->end_slot;
    for (uint32_t slot = group->first_slot + 1; slot < group->end_slot && !is_quick(group->bytes); slot++) {
        if (!placement_is_cut(cuts, slot))
            continue;
        if (chosen != group->end_slot &&
            (count <= PEELED_PIECES_MAX || !is_quick(placement_share(group, slot - group->first_slot))))
            break;
        chosen = slot;
    }
    return chosen;
}

/* A transfer of all its slots would begin with the highest. */
static void choose_piece_of_default(const struct placement_cuts *cuts, const struct placement_group *group,
                                    struct placement_step *step)
{
    uint32_t top = top_piece(cuts, group);
    if (group->bottom_stays)
        step->slot = top != 0 ? top : group->first_slot;
    else
        step->end_slot = bottom_piece_end(cuts, group);
    if (group->top_stays && step->end_slot == group->end_slot && step->end_slot - step->slot > 1)
        step->end_slot--;
}

/* Once `default` has given some slots away, it gives all, unless the first split is given up. */
void transfer_as_requested(struct work *work, const struct placement_group *group)
{
    const struct placement_cuts *cuts = &work->goals->cuts;
    struct placement_step step = {
        .reason = PLACEMENT_REQUESTED, .slot = group->first_slot, .end_slot = group->end_slot};
    bool has_begun = placement_is_halfway(group) && !work->goals->halted;
    if (has_begun || (group->kind == PLACEMENT_UNSHARDED && placement_is_cut(cuts, 0)))
        choose_piece_of_default(cuts, group, &step);
    else if (!placement_is_ordinary(group) || (step.slot = top_piece(cuts, group)) == 0)
        return;
    if (work->groups_left > 0)
        transfer_to_new_shard(work, group, step);
    else
        work_take(work, group,
                  (struct placement_step){.action = has_begun ? PLACEMENT_WAIT : PLACEMENT_REFUSE_SPLIT,
                                          .reason = PLACEMENT_TOO_MANY});
}

/* ---- prefixes ---- */

static const struct placement_group *owner_of(const struct placement_cluster *cluster, uint32_t slot)
{
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++)
        if (placement_is_ordinary(at) && at->first_slot <= slot && slot < at->end_slot)
            return at;
    return NULL;
}

/* The shard whose prefix is being gathered or scattered, or else one that is to be scattered; or NULL. */
static const struct placement_group *unfinished_prefix(const struct placement_cluster *cluster)
{
    const struct placement_group *found = NULL;
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++) {
        if (at->has_prefix && (placement_slots(at) < SLOT_COUNT || at->transfer.number != 0))
            return at;
        if (at->has_prefix && at->scatters && found == NULL)
            found = at;
    }
    return found;
}

/* These take one transfer for each ordinary shard, and no other transfer may begin between them. */
void transfer_prefix(struct work *work)
{
    const struct placement_cluster *cluster = work->cluster;
    const struct placement_group *shard = unfinished_prefix(cluster);
    if (cluster->groups[0].kind == PLACEMENT_UNSHARDED ||
        (shard == NULL && !(work->goals->gathers && work->groups_left > 0)))
        return;
    bool scatters = shard != NULL && shard->scatters;
    uint32_t edge = shard != NULL ? shard->end_slot : 0;
    const struct placement_group *ordinary = owner_of(cluster, edge - scatters);
    bool may_begin = work->transfer_count == 0 && ordinary != NULL && !standing_of(work, ordinary)->taken &&
                     (shard == NULL || !standing_of(work, shard)->taken);
    struct placement_step step = {.reason = PLACEMENT_REQUESTED, .of_prefix = true};
    if (may_begin && scatters) {
        step.receiver = ordinary->number;
        step.slot = ordinary->first_slot;
        step.end_slot = edge;
        transfer_in_turn(work, shard, step);
    } else if (may_begin) {
        step.receiver = shard != NULL ? shard->number : 0;
        step.slot = edge;
        step.end_slot = ordinary->end_slot;
        (shard != NULL ? transfer_in_turn : transfer_to_new_shard)(work, ordinary, step);
    }
    work->awaits_prefix = work->unsettled = true;
}
