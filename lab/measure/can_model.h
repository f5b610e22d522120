/* What a CAN's hops should be, from its geometry alone: without members, messages or tables of neighbours. */
#ifndef LOCKSTEP_LAB_MEASURE_CAN_MODEL_H
#define LOCKSTEP_LAB_MEASURE_CAN_MODEL_H

#include <stdbool.h>
#include <stdint.h>

/* Means over lookups of random points from random zones. */
struct can_hops {
    double straight; /* the borders that a straight line crosses, from a random point */
    double greedy;   /* if each hop goes to the bordering zone that is nearest to the point */
};

/* The space begins as one zone, and each of the points halves the zone that it lies in. False: there is no memory. */
bool can_model(uint32_t dimensions, const uint32_t *points, uint32_t count, uint64_t seed, struct can_hops *out);

#endif
