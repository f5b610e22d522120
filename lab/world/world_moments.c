/* Telling the moments of a run (world_moments.h). */
#include "lab/world/world_state.h"

void world_hear_moments(struct world *world, const struct world_moments *moments)
{
    world->moments = *moments;
}

struct node *world_node(const struct world *world, uint32_t place)
{
    return world->processes[place].node;
}

void moments_rest(const struct process *process, bool stored)
{
    const struct world_moments *moments = &process->world->moments;
    if (moments->rests != NULL && process->up)
        moments->rests(moments->context, process->id, stored);
}

void moments_leave(const struct process *process, uint32_t to, struct span bytes, uint32_t count_max)
{
    const struct world *world = process->world;
    if (world->moments.leaves == NULL || network_is_cut(&world->network, process->place, to))
        return;
    uint64_t number = world->network.numbers[process->place * world->node_count + to];
    for (size_t at = 0; at < bytes.size && count_max > 0; count_max--) {
        struct header header;
        header_decode(bytes.data + at, &header);
        world->moments.leaves(world->moments.context, &header, to + 1, ++number);
        at += HEADER_SIZE + (size_t)header.length;
    }
}
