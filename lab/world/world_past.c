/* Disks that are put back to an earlier state, as a machine's snapshot does it.
 *
 * A node cannot tell a copy of its latest start's directory from that directory, and nobody can tell it. Of any older
 * one the others know better, as they note each other's starts: so a copy is put back only when all others have noted a
 * later start. Then the node comes up as if nothing were missing, until it hears from one of them. Should it die
 * before, its directory has a start of its own by then that is later than all known ones. */
#include "lab/world/world_state.h"

void past_copy(struct process *process)
{
    struct past *past = &process->past;
    if (past->start != 0)
        world_disk_free(&past->copy);
    world_disk_init(&past->copy, process->world->heap, 0, process->disk.capacity_bytes, NULL, NULL);
    world_disk_copy(&past->copy, &process->disk);
    past->start = node_incarnation(process->node);
}

bool past_is_known(const struct process *process)
{
    const struct world *world = process->world;
    for (uint32_t i = 0; i < world->member_count; i++)
        if (i != process->place && !world->processes[i].removed &&
            world->processes[i].past.noted[process->place] <= process->past.start)
            return false;
    return process->past.start != 0 && world->member_count > 1;
}

void past_put_back(struct process *process)
{
    world_disk_wipe(&process->disk);
    world_disk_copy(&process->disk, &process->past.copy);
    process->past.unnoticed = true;
    for (uint32_t i = 0; i < process->world->member_count; i++)
        if (process->world->processes[i].past.noted[process->place] > process->past.last_before)
            process->past.last_before = process->world->processes[i].past.noted[process->place];
}

/* A learner runs no protocol that could tell of a lost disk, and may be a voter when it first starts one. It has
 * noticed if its present life began after its disk was put back, which its greeting tells. */
void past_watch_learner(struct process *process)
{
    struct greeting greeting;
    if (!process->past.unnoticed || node_member(process->node, WORLD_GROUP) != NULL)
        return;
    node_greeting_of(process->node, &greeting);
    if (greeting.card.since > process->past.last_before)
        process->past.unnoticed = false;
}

void past_note(struct process *process, uint32_t place, uint64_t start)
{
    if (start > process->past.noted[place])
        process->past.noted[place] = start;
}
