/* The moments of a run at which it could go another way, for who tries them all (lab/search/deviations.h). */
#ifndef LOCKSTEP_HOST_WORLD_WORLD_MOMENTS_H
#define LOCKSTEP_HOST_WORLD_WORLD_MOMENTS_H

#include "contract/header.h"
#include "lab/world/world.h"

struct node;

struct world_moments {
    void *context;
    /* A node has taken its inputs, sent its output and begun to write; or, with `stored`, a write is durable and the
     * node has yet to hear so. No node is running, so what is done happens on the spot. */
    void (*rests)(void *context, uint32_t node, bool stored);
    /* The number-th message of that link leaves, and may still be given a fate. */
    void (*leaves)(void *context, const struct header *header, uint32_t to, uint64_t number);
};

void world_hear_moments(struct world *world, const struct world_moments *moments);
/* NULL while it is down. */
struct node *world_node(const struct world *world, uint32_t place);

#endif
