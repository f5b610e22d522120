/* The zones of a CAN as a tree of halves, and the hops between them (can_model.h). */
#include "lab/measure/can_model.h"

#include <stdlib.h>

#include "base/random.h"
#include "lessons/overlay/can_zone.h"

enum { LOOKUPS = 20000 };

struct part {
    struct can_zone zone;
    struct part *halves; /* two; NULL: it is a member's zone */
};

/* Lowers `*best` to the zone within `part` that borders `from` and is nearest to the point. */
static void find_next(uint32_t dimensions, const struct part *part, struct can_zone from, uint32_t point,
                      struct can_zone *best)
{
    if (!can_touch(dimensions, part->zone, from) ||
        can_distance(dimensions, part->zone, point) >= can_distance(dimensions, *best, point))
        return;
    if (part->halves == NULL)
        *best = part->zone;
    for (int half = 0; half < 2 && part->halves != NULL; half++)
        find_next(dimensions, part->halves + half, from, point, best);
}

static double greedy_hops(uint32_t dimensions, const struct part *parts, uint32_t count, uint64_t seed)
{
    struct random random;
    uint64_t hops = 0;
    random_seed(&random, seed);
    for (uint32_t done = 0; done < LOOKUPS;) {
        const struct part *origin = &parts[random_below(&random, count)];
        uint32_t point = (uint32_t)random_below(&random, UINT32_C(1) << CAN_BITS);
        if (origin->halves != NULL)
            continue;
        for (struct can_zone at = origin->zone; !can_contains(at, point); hops++)
            find_next(dimensions, parts, at, point, &at);
        done++;
    }
    return (double)hops / LOOKUPS;
}

/* Along each axis a line covers a quarter of the side on average, and meets one border for each width of a zone. */
static double straight_hops(uint32_t dimensions, const struct part *parts, uint32_t count)
{
    double hops = 0;
    for (const struct part *part = parts; part < parts + count; part++)
        for (uint32_t axis = 0; axis < dimensions && part->halves == NULL; axis++)
            hops += (double)can_volume(part->zone) * can_side(dimensions) / can_width(dimensions, part->zone, axis);
    return hops / 4 / (UINT32_C(1) << CAN_BITS);
}

bool can_model(uint32_t dimensions, const uint32_t *points, uint32_t count, uint64_t seed, struct can_hops *out)
{
    struct part *parts = calloc(2 * (size_t)count + 1, sizeof *parts);
    uint32_t used = 1;
    if (parts == NULL)
        return false;
    for (const uint32_t *point = points; point < points + count; point++) {
        struct part *part = parts;
        while (part->halves != NULL)
            part = part->halves + can_contains(part->halves[1].zone, *point);
        if (can_depth(part->zone) == CAN_BITS)
            continue;
        part->halves = parts + used;
        parts[used++].zone = can_half(dimensions, part->zone, 0);
        parts[used++].zone = can_half(dimensions, part->zone, UINT32_MAX);
    }
    *out = (struct can_hops){straight_hops(dimensions, parts, used), greedy_hops(dimensions, parts, used, seed)};
    free(parts);
    return true;
}
