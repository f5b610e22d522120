/* The geometry of CAN: points and zones of a torus with d dimensions (can.h).
 *
 * A point has 30 bits, of which each coordinate takes 30 / d, the first coordinate the lowest. A zone is the whole
 * space halved again and again, by turns along each dimension. So it is the points whose bits under a mask are those
 * of its corner, and of two zones that overlap, one contains the other. */
#ifndef LOCKSTEP_PROTOCOL_OVERLAY_CAN_ZONE_H
#define LOCKSTEP_PROTOCOL_OVERLAY_CAN_ZONE_H

#include <stdbool.h>
#include <stdint.h>

enum { CAN_BITS = 30, CAN_DIMENSIONS_MAX = 3 };

struct can_zone {
    uint32_t corner, mask;
    uint64_t version; /* of the claim to it */
};

static inline uint32_t can_side(uint32_t dimensions)
{
    return UINT32_C(1) << CAN_BITS / dimensions;
}

static inline uint32_t can_coordinate(uint32_t dimensions, uint32_t point, uint32_t axis)
{
    return point >> axis * (CAN_BITS / dimensions) & (can_side(dimensions) - 1);
}

static inline uint32_t can_width(uint32_t dimensions, struct can_zone zone, uint32_t axis)
{
    return can_coordinate(dimensions, ~zone.mask, axis) + 1;
}

/* How often the space was halved. */
static inline uint32_t can_depth(struct can_zone zone)
{
    uint32_t depth = 0;
    for (uint32_t rest = zone.mask; rest != 0; rest &= rest - 1)
        depth++;
    return depth;
}

static inline uint32_t can_volume(struct can_zone zone)
{
    return UINT32_C(1) << (CAN_BITS - can_depth(zone));
}

/* The bit that tells the halves of a zone of that depth apart. The depth is below CAN_BITS. */
static inline uint32_t can_cut(uint32_t dimensions, uint32_t depth)
{
    return UINT32_C(1) << ((depth % dimensions + 1) * (CAN_BITS / dimensions) - 1 - depth / dimensions);
}

static inline bool can_contains(struct can_zone zone, uint32_t point)
{
    return ((point ^ zone.corner) & zone.mask) == 0;
}

static inline bool can_overlap(struct can_zone a, struct can_zone b)
{
    return ((a.corner ^ b.corner) & a.mask & b.mask) == 0;
}

/* The half that has the point's side of the cut. */
static inline struct can_zone can_half(uint32_t dimensions, struct can_zone zone, uint32_t point)
{
    uint32_t cut = can_cut(dimensions, can_depth(zone));
    return (struct can_zone){zone.corner | (point & cut), zone.mask | cut, zone.version};
}

/* Do they overlap, or share a part of a face? A corner is not enough. */
static inline bool can_touch(uint32_t dimensions, struct can_zone a, struct can_zone b)
{
    uint32_t apart = 0, side = can_side(dimensions);
    for (uint32_t axis = 0; axis < dimensions; axis++) {
        if (can_coordinate(dimensions, (a.corner ^ b.corner) & a.mask & b.mask, axis) == 0)
            continue;
        uint32_t gap = (can_coordinate(dimensions, b.corner, axis) - can_coordinate(dimensions, a.corner, axis)) &
                       (side - 1);
        if (apart++ > 0 || (gap != can_width(dimensions, a, axis) && side - gap != can_width(dimensions, b, axis)))
            return false;
    }
    return true;
}

/* The square of the distance from the point to the nearest point of the zone. */
static inline uint64_t can_distance(uint32_t dimensions, struct can_zone zone, uint32_t point)
{
    uint64_t sum = 0;
    for (uint32_t axis = 0, side = can_side(dimensions); axis < dimensions; axis++) {
        uint32_t width = can_width(dimensions, zone, axis);
        uint32_t past = (can_coordinate(dimensions, point, axis) - can_coordinate(dimensions, zone.corner, axis)) &
                        (side - 1);
        uint64_t gap = past < width ? 0 : past - width + 1 < side - past ? past - width + 1 : side - past;
        sum += gap * gap;
    }
    return sum;
}

#endif
