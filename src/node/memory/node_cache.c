/* How a node whose data exceeds its memory divides that among its members' heaps (node/node_cache.h).
 *
 * While the data fits the node's share, no value goes cold. Beyond that, each member keeps its resident bytes. What
 * those leave of the share is the *cache*, of which each member gets as large a part as it has of the values that may
 * be cold. A node that is full of resident bytes takes a cache from its margin.
 *
 * Values go cold between deliveries, and the disk may not keep up. So as the heaps pass their target, the node first
 * gives more of each turn to cooling, then holds back the log (kernel/node_pressure.c), and at last refuses the writes
 * of its clients (node_memory.c). */
#include "node/node_cache.h"

#include "base/time.h"
#include "node/memory/grant.h"

enum {
    LEAST_CACHE_PARTS = 8, /* of the margin */
    HURRY_PARTS = 64,      /* of the margin: so far beyond the target, a turn cools more, */
    HURRY_PIECES = 32,     /* by so many calls */
    BRAKE_PARTS = 8,       /* of the margin: so far beyond it, the log is held */
    PATIENCE_MS = 2000,    /* after which a node that is still behind, and full, refuses writes */
    DRIFT_PARTS = 512,     /* of the share: when the data has changed by so much, the plan is made anew */
};

struct sums {
    uint64_t logical_bytes, resident_bytes, heap_bytes;
    uint64_t weight; /* of all members */
};

/* A value counts as data only when all of it has been loaded. */
static uint64_t weight_of(const struct member *member)
{
    if (!member_outgrows(member))
        return 0;
    return larger(logical_of(member) - data_of(member),
                  member_state_is_partial(member) ? heap_used(member->service_heap) : 0);
}

static void add(struct sums *sums, const struct member *member)
{
    sums->logical_bytes += logical_of(member);
    sums->resident_bytes += data_of(member);
    sums->heap_bytes += heap_used(member->service_heap);
    sums->weight += weight_of(member);
}

static struct sums sums_of(const struct node *node)
{
    struct sums sums = {};
    for (uint32_t i = 0; i < node->member_count; i++)
        add(&sums, node->members[i]);
    return sums;
}

/* For all heaps together. */
static uint64_t target_of(const struct node *node, const struct sums *sums)
{
    return larger(node_data_share(node), sums->resident_bytes + node_margin(node) / LEAST_CACHE_PARTS);
}

/* Resident bytes are an estimate, and small rows take up to a quarter more. No brake would help against that. */
static uint64_t reachable_of(const struct node *node, const struct sums *sums)
{
    uint64_t real = smaller(sums->resident_bytes / 4 * 5, node_data_share(node) + node_margin(node) / 4);
    return larger(target_of(node, sums), real);
}

static bool must_cool(const struct member *member, const struct sums *sums)
{
    const struct node *node = member->node;
    uint64_t share = node_data_share(node);
    if (sums->logical_bytes > share || logical_of(member) > share_of(member))
        return true;
    return member_state_is_partial(member) && sums->heap_bytes > share + node_margin(node) / 4;
}

/* Where the data has shrunk to fit, a checkpoint may still read back any amount of what has been deleted. */
static uint64_t limit_of_bodies(const struct member *member, const struct sums *sums)
{
    const struct node *node = member->node;
    uint64_t spare = node_data_share(node) + node_margin(node) / LEAST_CACHE_PARTS - sums->logical_bytes;
    return member->memory->cache.places > 0 ? logical_of(member) + spare / larger(node->member_count, 1) : 0;
}

static uint64_t cache_max_of(const struct member *member, const struct sums *sums)
{
    enum { WHOLE = 1 << 16 };
    if (!member_outgrows(member))
        return 0;
    if (!must_cool(member, sums))
        return limit_of_bodies(member, sums);
    uint64_t cache = target_of(member->node, sums) - sums->resident_bytes;
    uint64_t part = weight_of(member) * WHOLE / larger(sums->weight, 1);
    return larger(smaller(data_of(member) + cache * part / WHOLE, heap_size(member->service_heap) / 8 * 5), 1);
}

uint64_t member_cache_max(const struct member *member)
{
    const struct node *node = member->node;
    if (!member_outgrows(member))
        return 0;
    struct sums sums = sums_of(node);
    if (node_member_of(node, member->spec->group) != member)
        add(&sums, member); /* it is not listed yet */
    return cache_max_of(member, &sums);
}

/* ---- in turns ---- */

static void plan_member(struct member *member, const struct sums *sums)
{
    struct member_grant *state = grant_of(member);
    state->planned_bytes = state->seen_bytes = logical_of(member);
    state->seen_resident_bytes = data_of(member);
    if (member->memory == nullptr)
        return;
    uint64_t before = member->memory->cache_max, most = member->memory->cache_max = cache_max_of(member, sums);
    bool must_shrink = most != 0 && most != before && heap_used(member->service_heap) > most && weight_of(member) > 0;
    if (must_shrink || (grants(member) && member_disk_is_outdated(member))) {
        state->settled = false;
        member_wake(member);
        member->touched = true;
    }
}

static void make_plan(struct node *node)
{
    struct cache_plan *plan = &grants_of(node)->plan;
    const struct sums sums = sums_of(node);
    uint64_t share = node_data_share(node);
    *plan = (struct cache_plan){.logical_bytes = sums.logical_bytes,
                                .share = share,
                                .disk_budget = node_disk_budget(node),
                                .member_count = node->member_count,
                                .is_crowded = sums.logical_bytes > (plan->is_crowded ? share : node_budget_max(node))};
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        plan_member(member, &sums);
        if (member->memory != nullptr && member->memory->cache_max != 0)
            plan->target = reachable_of(node, &sums);
    }
}

static uint64_t distance(uint64_t one, uint64_t other)
{
    return larger(one, other) - smaller(one, other);
}

void member_plan_cache(struct member *member)
{
    struct node *node = member->node;
    if (!node_may_outgrow(node))
        return;
    struct cache_plan *plan = &grants_of(node)->plan;
    struct member_grant *state = grant_of(member);
    uint64_t logical = logical_of(member), resident = data_of(member);
    plan->drift_bytes += larger(distance(logical, state->seen_bytes), distance(resident, state->seen_resident_bytes));
    state->seen_bytes = logical;
    state->seen_resident_bytes = resident;
    if (plan->drift_bytes > plan->share / DRIFT_PARTS || plan->share != node_data_share(node) ||
        plan->disk_budget != node_disk_budget(node) || plan->member_count != node->member_count)
        make_plan(node);
    else if (member->memory != nullptr && member->adopting.phase == ADOPT_LOAD)
        member->memory->cache_max = member_cache_max(member);
}

static bool heaps_exceed_target(const struct node *node, uint64_t margin_parts)
{
    const struct node_grants *grants = grants_of(node);
    return grants->plan.target != 0 && grants->heap_bytes > grants->plan.target + node_margin(node) / margin_parts;
}

void member_keep_up_cooling(struct member *member)
{
    struct node *node = member->node;
    uint64_t most = member->memory != nullptr ? member->memory->cache_max : 0;
    if (most != 0 && heaps_exceed_target(node, HURRY_PARTS)) {
        for (int left = HURRY_PIECES; left > 0 && heap_used(member->service_heap) > most; left--)
            if (!member->service->tidy(member->service_self))
                break;
    }
    if (grants_of(node)->plan.target != 0 && member->memory != nullptr)
        member_count_heap(member);
    node->cooling.is_behind = heaps_exceed_target(node, BRAKE_PARTS);
}

bool node_cannot_cool(const struct node *node)
{
    return node->cooling.is_behind && node->now_ns - node->cooling.kept_up_ns > PATIENCE_MS * NS_PER_MS &&
           grants_of(node)->heap_bytes > node_heaps_max(node);
}

uint64_t node_shrinkable_bytes(const struct node *node)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; node_may_outgrow(node) && i < node->member_count; i++) {
        const struct member *member = node->members[i];
        bytes += beyond(smaller(heap_used(member->service_heap), member_kept_bytes(member)), data_of(member));
    }
    return bytes;
}

struct node_cache_figures node_cache_figures(const struct node *node)
{
    uint64_t budget = node_disk_budget(node), services = node_services_bytes(node);
    return (struct node_cache_figures){.resident_bytes = node_resident_bytes(node),
                                       .heap_bytes = node_load(node).heap_bytes,
                                       .disk_bytes_max = budget,
                                       .resident_bytes_max = node_keys_bytes_max(node) + services,
                                       .disk_is_first = budget != 0 && node_keys_logical_max(node, 8) >=
                                                                           beyond(budget, services) / 8 * 8};
}
