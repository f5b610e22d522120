/* The cluster was founded at an earlier level. Its founders hold that level, as if they ran a former release, until an
 * operator has restarted them one after the other. What needs a higher level is refused meanwhile. If it is one that is
 * only replayed, then each group, also a new one, has to rise before it serves. */
#include "base/error.h"
#include "base/panic.h"
#include "contract/level.h"
#include "lab/mix/feature.h"
#include "storage/identity.h"

static uint32_t upgraded; /* founders */

/* A node writes its identity when it is created, and nothing else before its first turn. */
static void found_at_level(struct process *process, uint32_t level)
{
    struct identity identity;
    process->options.holds_level = true;
    process_boot(process);
    bool read = process->up && identity_read(process->options.disk, process->heap, &identity) == OK;
    identity.level = identity.birth_level = level;
    invariant(read && identity_write(process->options.disk, process->heap, &identity) == OK,
              "the identity of a new node can be rewritten");
    process_crash(process, NS_PER_MS, 0);
}

static void start(struct mix *mix)
{
    upgraded = 0;
    uint32_t level = (const uint32_t[]){1, 6, LEVEL_SERVED_MIN}[mix_setting(mix, FEATURE_upgrade, 3)];
    for (uint32_t place = 0; place < world_founders(&mix->options); place++)
        found_at_level(&mix->world->processes[place], level);
}

static void act(struct mix *mix)
{
    struct world *world = mix->world;
    /* A node whose segments were deleted counts as faulty for good, which must not hold the upgrade back for ever. */
    if (upgraded == world_founders(&mix->options) || !mix_is_due(300) ||
        (!world->healed && !faults_may_strike(world, upgraded)))
        return;
    struct process *process = &world->processes[upgraded++];
    int64_t outage_ns = (1 + draw(200)) * NS_PER_MS;
    process_crash(process, outage_ns, random_u64(&sites.random));
    process->options.holds_level = false;
}

static bool has_newest_level(const struct process *process)
{
    return node_levels(process->node).agreed == LEVEL_NEWEST;
}

static bool has_occurred(const struct mix *mix)
{
    return !mix->world->healed && mix_any_node(mix, has_newest_level);
}

static bool has_settled(struct mix *mix)
{
    return mix_any_node(mix, has_newest_level) || UNSETTLED("PROGRESS the level does not rise after the upgrade");
}

const struct feature upgrade_feature = {.name = "upgrade",
                                        .evidence = "the level rose before the faults ended",
                                        .percent = 15,
                                        .start = start,
                                        .act = act,
                                        .has_occurred = has_occurred,
                                        .has_settled = has_settled};
