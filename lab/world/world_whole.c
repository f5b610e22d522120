/* Whose data is whole: a member counted, and everything that it had stored until then is on its disk.
 *
 * From then on, and until that disk is lost or hurt, whatever else happens to it, the member has forgotten nothing; so
 * it must count as soon as it starts again. Where one does not, no harm may be seen for long, as others count, and fill
 * it. But as long as a majority's data is whole nobody should have to help a cluster, and that rests on this. */
#include <string.h>

#include "lab/world/world_state.h"
#include "node/node_suspended.h"

void whole_lost(struct process *process)
{
    process->whole = process->newborn = false;
    memset(process->past.noted, 0, sizeof process->past.noted);
    memset(process->whole_in, 0, sizeof process->whole_in);
    memset(process->counts_since, 0, sizeof process->counts_since);
}

static bool hurt(const struct process *process)
{
    return world_disk_is_ill(&process->disk) || process->disk.manner.unreadable_permille > 0 || process->scrub.spoiled;
}

void whole_stepped(struct process *process, uint32_t group)
{
    struct world *world = process->world;
    const struct event *event = world->event;
    bool starts = event->kind == EVENT_START;
    struct member_status status;
    if (group >= process->options.group_count)
        return;
    if (process_is_gateway(process) || !process->begun || (process->whole && !starts))
        return;
    process->spec.protocol->status(node_member(process->node, group), &status);
    if (process->past.unnoticed && starts)
        process->past.unnoticed = status.voter;
    if (process->past.unnoticed)
        return;
    if (hurt(process)) {
        whole_lost(process);
        return;
    }
    /* A STOP may have named a start of its former life. Or it was whole only as a learner, and has crashed before it
     * stored that its instance had ended, so it is again the member that has forgotten. */
    if (process->whole && !status.voter && (world->acts.forgot >> process->place & 1) != 0 &&
        (process_spec(process)->instance > process->promised_in || !process->whole_in[group])) {
        contract_amnesia(world, process);
        whole_lost(process);
    }
    if (process->whole && !status.voter)
        world_fail(world, "WHOLE", "node %u has forgotten nothing and does not count after its restart", process->id);
    uint64_t *since = &process->counts_since[group];
    /* A loss concerns all members of the node, and one that is suspended has not recovered from it. */
    bool counts = status.voter && node_suspended_at(process->node, 0) == NULL;
    if (!counts || starts)
        *since = 0;
    if (counts && *since == 0)
        *since = node_next_position(process->node, group);
    process->whole_in[group] |= *since > 0 && event->kind == EVENT_STORED && event->stored.position + 1 >= *since;
    process->whole = process->whole_in[0] && process->whole_in[process->options.group_count - 1];
}

void whole_learnt(struct process *process)
{
    struct node_group_status status;
    past_watch_learner(process);
    if (!process->whole && !process->past.unnoticed && !hurt(process) &&
        node_member(process->node, WORLD_GROUP) == NULL && node_group_status(process->node, WORLD_GROUP, &status) &&
        status.member.orderer != 0)
        process->whole = !operator_needs(process->world, process->place);
}

/* Where members change, any of the nodes may be among the fewest that there can be. */
bool whole_without(const struct process *process)
{
    const struct world *world = process->world;
    uint32_t others = whole_others(world, process), lacking = world->member_count - others;
    for (const struct process *other = world->processes; other < world->processes + world->member_count; other++)
        lacking -= other != process && !other->whole && !other->turned && !hurt(other) &&
                   !operator_seats(world, other->place);
    return 2 * lacking < world_founders(&world->options);
}

uint32_t whole_others(const struct world *world, const struct process *process)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < world->member_count; i++) {
        const struct process *other = &world->processes[i];
        count += other != process && (other->whole || other->newborn) && !hurt(other) && !other->turned;
    }
    return count;
}
