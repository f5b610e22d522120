/* Merges, and which borders to remove (rules 2 and 7 of placement.h).
 *
 * A *run* is a row of neighbours that the operator wants in one shard. One of them, the *keeper*, takes the others one
 * after another, so each key moves at most once. Only a run with few keys merges in pairs, side by side. */
#include "placement/placement_internal.h"

enum {
    /* Two shards merge by themselves only if together they have less than these parts of what would split them. */
    SMALL_PARTS = 4,
    QUIET_PARTS = 8,
    CAPACITY_PARTS = SMALL_PARTS * FILLING_PARTS,
};

static const struct placement_group *above(const struct work *work, const struct placement_group *shard)
{
    uint32_t place = shard->end_slot < SLOT_COUNT ? work->beginning_at[shard->end_slot] : 0;
    return place != 0 ? &work->cluster->groups[place] : NULL;
}

static bool is_free(const struct work *work, const struct placement_group *shard)
{
    return !standing_of(work, shard)->taken;
}

static void merge(struct work *work, const struct placement_group *giver, const struct placement_group *receiver,
                  enum placement_reason reason)
{
    transfer_in_turn(
        work, giver,
        (struct placement_step){
            .reason = reason, .receiver = receiver->number, .slot = giver->first_slot, .end_slot = giver->end_slot});
}

/* ---- as requested ---- */

static const struct placement_group *next_in_run(const struct work *work, const struct placement_group *shard)
{
    return shard->end_slot < SLOT_COUNT && placement_is_cut(&work->goals->joins, shard->end_slot) ? above(work, shard)
                                                                                                  : NULL;
}

/* Returns the bytes of the run, and notes in each account how many of them its node holds. */
static uint64_t weigh_run(struct work *work, const struct placement_group *first)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < work->cluster->node_count; i++)
        work->accounts[i].run_bytes = 0;
    for (const struct placement_group *at = first; at != NULL; at = next_in_run(work, at)) {
        bytes += at->bytes;
        for (uint32_t i = 0; i < at->members.count; i++)
            account_of(work, at->members.nodes[i])->run_bytes += at->bytes;
    }
    return bytes;
}

/* A member that lacks room for the rest of the run, or 0. */
static uint32_t cramped_member(const struct work *work, const struct placement_group *keeper, uint64_t run_bytes)
{
    for (uint32_t i = 0; i < keeper->members.count; i++) {
        const struct account *account = account_of(work, keeper->members.nodes[i]);
        if (run_bytes > account->run_bytes &&
            !account_has_room(account, keeper, run_bytes - account->run_bytes, BRIM_PERCENT))
            return account->node->id;
    }
    return 0;
}

/* The one that is receiving, or else the largest whose nodes have room; or NULL. */
static const struct placement_group *keeper_of(const struct work *work, const struct placement_group *first,
                                               uint64_t bytes)
{
    const struct placement_group *keeper = NULL;
    for (const struct placement_group *at = first; at != NULL; at = next_in_run(work, at)) {
        if (at->transfer.number != 0 && !placement_gives(at))
            return at;
        if ((keeper == NULL || at->bytes > keeper->bytes) && cramped_member(work, at, bytes) == 0)
            keeper = at;
    }
    return keeper;
}

static void merge_run(struct work *work, const struct placement_group *first)
{
    uint64_t bytes = weigh_run(work, first);
    const struct placement_group *keeper = keeper_of(work, first, bytes), *next;
    if (keeper == NULL && !work->unsettled && work->moves_left == work->goals->moves_max && is_free(work, first))
        work_take(work, first,
                  (struct placement_step){.action = PLACEMENT_REFUSE_MERGE,
                                          .reason = PLACEMENT_NO_ROOM,
                                          .node = cramped_member(work, first, bytes)});
    for (const struct placement_group *at = first; keeper != NULL && (next = next_in_run(work, at)) != NULL;
         at = next) {
        if (!is_free(work, at) || !is_free(work, next))
            continue;
        if (next == keeper)
            merge(work, at, next, PLACEMENT_REQUESTED);
        else if (at == keeper || is_quick(bytes))
            merge(work, next, at, PLACEMENT_REQUESTED);
    }
    for (uint32_t i = 0; keeper != NULL && i < keeper->members.count; i++) { /* other runs must leave it that room */
        struct account *account = account_of(work, keeper->members.nodes[i]);
        account_receive(account, keeper, bytes - account->run_bytes);
    }
    for (const struct placement_group *at = first; at != NULL; at = next_in_run(work, at))
        standing_of(work, at)->taken = true;
}

void merge_as_requested(struct work *work)
{
    const struct placement_cluster *cluster = work->cluster;
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++)
        if (placement_is_ordinary(at) && !placement_is_cut(&work->goals->joins, at->first_slot) &&
            next_in_run(work, at) != NULL)
            merge_run(work, at);
}

/* ---- by themselves ---- */

uint64_t placement_quiet_load(uint64_t split_load)
{
    return (split_load != 0 ? split_load : placement_usual_goals().split_load) / QUIET_PARTS / 2;
}

static uint64_t small_bytes(const struct work *work)
{
    uint64_t limit = (work->goals->split_bytes != 0 ? work->goals->split_bytes : placement_usual_goals().split_bytes) /
                     SMALL_PARTS;
    for (uint32_t i = 0; i < work->cluster->node_count; i++) {
        const struct placement_node *node = &work->cluster->nodes[i];
        if (node->capacity_bytes != 0 && !node->is_replica && node->capacity_bytes / CAPACITY_PARTS < limit)
            limit = node->capacity_bytes / CAPACITY_PARTS;
    }
    return limit;
}

static bool may_merge(const struct work *work, const struct placement_group *shard)
{
    return shard != NULL && is_free(work, shard) && shard->calm && !shard->sheds && !shard->held_back &&
           !is_placed_by_hand(shard) && shard->load <= placement_quiet_load(work->goals->split_load) &&
           members_absent(work, &shard->members) == 0;
}

static bool has_room_for(const struct work *work, const struct placement_group *receiver,
                         const struct placement_group *giver)
{
    for (uint32_t i = 0; i < receiver->members.count; i++) {
        const struct account *account = account_of(work, receiver->members.nodes[i]);
        if (!placement_holds(giver, account->node->id) &&
            (!is_usable(account->node) || !account_has_room(account, giver, giver->bytes, ROOMY_PERCENT)))
            return false;
    }
    return true;
}

/* One pair at a time, and the narrowest first, since those were split last. */
void merge_if_small(struct work *work)
{
    const struct placement_cluster *cluster = work->cluster;
    const struct placement_group *giver = NULL, *receiver = NULL;
    uint64_t limit = small_bytes(work);
    uint32_t count = 0, narrowest = SLOT_COUNT + 1;
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++) {
        if (!placement_is_ordinary(at))
            continue;
        count++;
        const struct placement_group *next = above(work, at);
        if (!may_merge(work, at) || !may_merge(work, next) || at->bytes + next->bytes >= limit ||
            next->end_slot - at->first_slot >= narrowest || placement_is_cut(&work->goals->cuts, at->end_slot))
            continue;
        const struct placement_group *smaller = at->bytes < next->bytes ? at : next,
                                     *larger = smaller == at ? next : at;
        if (has_room_for(work, larger, smaller)) {
            giver = smaller;
            receiver = larger;
            narrowest = next->end_slot - at->first_slot;
        }
    }
    if (giver != NULL && work->goals->shards_min != 0 && count > work->goals->shards_min)
        merge(work, giver, receiver, PLACEMENT_SMALL);
}

/* ---- which borders to remove ---- */

static uint32_t distance(uint32_t one, uint32_t other)
{
    return one > other ? one - other : other - one;
}

void placement_join(struct placement_goals *goals, uint32_t first_slot, uint32_t end_slot)
{
    for (uint32_t slot = first_slot + 1; slot < end_slot && slot < SLOT_COUNT; slot++)
        placement_cut(&goals->joins, slot);
}

uint32_t placement_unite(struct placement_cluster *cluster, uint32_t count)
{
    struct placement_cuts borders = {0};
    uint32_t before = 0, kept = 1, passed = 1, previous = 0;
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++) {
        if (placement_is_ordinary(at))
            placement_cut(&borders, at->first_slot);
        before += placement_is_ordinary(at);
    }
    cluster->goals.joins = (struct placement_cuts){0};
    for (uint32_t slot = next_border(&borders, 0, SLOT_COUNT), next; slot < SLOT_COUNT; slot = next, passed++) {
        uint32_t ideal = SLOT_COUNT * kept / count;
        next = next_border(&borders, slot, SLOT_COUNT);
        if (kept < count && (before - passed <= count - kept || distance(slot, ideal) <= distance(next, ideal)))
            kept++;
        else
            placement_join(&cluster->goals, previous, next);
        previous = slot;
    }
    return before;
}
