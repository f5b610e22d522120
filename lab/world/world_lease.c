/* Leases as the world sees them (world_lease.h). It can read all clocks at the same instant, which no member can. */
#include "lab/world/world_lease.h"

#include "base/time.h"
#include "lab/world/world_state.h"
#include "protocol/leased.h"
#include "protocol/consensus/shared/lease.h"

int64_t leases_drift_ppb_max(const struct world *world)
{
    const struct world_options *options = &world->options;
    bool leased = options->settings[0] != '\0' && options->protocol->settings == lease_settings;
    return leased ? NS_PER_S / 100 * LEASE_DRIFT_PERCENT : 0;
}

bool leases_forbid(const struct world *world, const struct plan_item *item)
{
    int64_t most = leases_drift_ppb_max(world);
    bool too_far = item->kind == PLAN_CLOCK_DRIFT && (item->amount > most || item->amount < -most);
    return most != 0 && (too_far || item->kind == PLAN_CLOCK_FREEZE);
}

/* The specification of its member of the group, if that is the leader by its own word; else NULL. */
static const struct group_spec *leading(const struct process *process, uint32_t group, struct member_status *status)
{
    struct node_group_status found;
    if (!process->up || process->turned || !node_group_status(process->node, group, &found))
        return NULL;
    *status = found.member;
    return found.spec->served_by == NULL && status->orderer == process->id ? found.spec : NULL;
}

const char *leases_check(const struct process *process, uint32_t group)
{
    const struct world *world = process->world;
    struct member_status own, other;
    if (leases_drift_ppb_max(world) == 0 || world->acts.leases_void)
        return NULL;
    const struct group_spec *spec = leading(process, group, &own);
    int64_t now_ns = world->now_ns + process->disk.spent_ns;
    for (uint32_t place = 0; spec != NULL && place < world->member_count; place++) {
        const struct process *rival = &world->processes[place];
        const struct group_spec *theirs = leading(rival, group, &other);
        if (theirs == NULL || theirs->instance != spec->instance)
            continue;
        bool earlier = other.term < own.term || (other.term == own.term && rival->id < process->id);
        if (earlier &&
            process_mono_ns(rival, now_ns) < leased_until_ns(theirs->protocol, node_member(rival->node, group)))
            return "LEASE-1 a member leads while an earlier leader holds a lease";
    }
    return NULL;
}
