/* The true clocks of the world, and the check of what nodes say about each other's (world_clocks.c). */
#ifndef LOCKSTEP_HOST_WORLD_WORLD_CLOCKS_H
#define LOCKSTEP_HOST_WORLD_WORLD_CLOCKS_H

#include <stdint.h>

struct process;
struct world;

/* A node's clocks as they stand now. */
struct world_clock {
    int64_t monotone_ns, wall_ns, drift_ppb;
    int64_t steady_ns; /* for so long they have kept that rate, and were not set; negative while they stand */
};
struct world_clock world_clock(const struct world *world, uint32_t place);

/* After a turn at that world time. */
void clocks_turned(const struct process *process, int64_t at_ns);

#endif
