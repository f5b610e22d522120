/* What a node grants of its disk (contract/memory.h).
 *
 * Its *disk budget* is a third of what the log and the checkpoints leave, since value files also hold dead values, and
 * those that an older checkpoint lists. Each group is granted all of the budget that the others do not use. So a group
 * never waits for a grant of disk, and goes on growing while one of its members is down. The grants are renewed as the
 * groups fill, in steps that shrink with what is free. Groups that grow at the same time can pass the budget by those
 * steps, and by what they write meanwhile, for which the other two thirds have room. */
#include "node/memory/grant.h"
#include "node/node_cache.h"

enum {
    CHECKPOINTS = 3,   /* two that are kept, and one that is being written */
    STEP_PARTS = 8,    /* of what is free: a grant that is wrong by more is renewed, */
    LEAST_PARTS = 256, /* unless all grants together are wrong by less than this part of the budget */
};

uint64_t node_disk_budget(const struct node *node)
{
    const struct node_options *options = node->options;
    if (!node_may_outgrow(node) || grants_of(node)->is_cache)
        return 0;
    uint64_t share = node_data_share(node);
    uint64_t left = beyond(options->cache.disk_bytes, options->log_bytes + CHECKPOINTS * share);
    uint64_t budget = left / NODE_DISK_BUDGET_PARTS;
    return budget > share ? budget : 0; /* a small disk must not lower the limit */
}

uint64_t member_disk_grant(const struct member *member)
{
    const struct node *node = member->node;
    uint64_t budget = node_disk_budget(node);
    if (budget == 0 || !member_may_outgrow(member) || !holds_keys(member) || member_level(member) < LEVEL_LARGE)
        return 0;
    uint64_t others = beyond(grants_of(node)->plan.logical_bytes, grant_of(member)->planned_bytes);
    return larger(beyond(budget, others), first_grant(node));
}

bool member_disk_is_outdated(const struct member *member)
{
    const struct node *node = member->node;
    const struct memory_grant *own = &member->memory->own;
    uint64_t due = member_disk_grant(member);
    if (due == 0 || own->disk == 0)
        return due != own->disk;
    uint64_t budget = node_disk_budget(node), free = beyond(budget, grants_of(node)->plan.logical_bytes);
    uint64_t step = larger(free / STEP_PARTS, budget / LEAST_PARTS / node->member_count);
    return own->disk > due + step || own->disk + step < due || own->is_crowded != grants_of(node)->plan.is_crowded;
}

uint64_t node_keys_logical_max(const struct node *node, uint64_t eighths)
{
    uint64_t in_memory = node_keys_bytes_max(node) / 8 * eighths, budget = node_disk_budget(node);
    if (budget == 0)
        return in_memory;
    uint64_t services = node_services_bytes(node);
    return larger(in_memory, logical_capacity(in_memory, beyond(budget, services) / 8 * eighths,
                                              beyond(node_data_bytes(node), services),
                                              beyond(node_resident_bytes(node), services)));
}
