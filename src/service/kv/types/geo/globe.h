/* Points on a sphere of the earth's size, and their scores in a sorted set, which are Redis'.
 *
 * Longitudes and latitudes are each cut into 2^26 steps; a score interleaves the bits of the two steps (Morton order),
 * so every square of a coarser grid is one range of scores. All is computed by the four operations of IEEE 754, and so
 * comes out the same on every machine, which the functions of libm do not promise. */
#ifndef LOCKSTEP_SERVICE_KV_GEO_GLOBE_H
#define LOCKSTEP_SERVICE_KV_GEO_GLOBE_H

#include <stdbool.h>
#include <stddef.h>

struct globe_point {
    double longitude, latitude; /* degrees */
};

/* Whether it has a score: the polar caps have none. */
bool globe_has(struct globe_point point);
double globe_score(struct globe_point point);
/* The middle of the square with that score. Any number gives some point. */
struct globe_point globe_point_of(double score);

enum { GLOBE_HASH_SIZE = 11 };
/* The usual geohash: ten characters, and a 0 as in Redis. */
void globe_hash(struct globe_point point, char out[GLOBE_HASH_SIZE]);

/* Along a great circle, by the haversine formula. */
double globe_distance_m(struct globe_point from, struct globe_point to);

/* A circle, whose radius both reaches are, or a box. They may be infinite. Or a polygon, which has no reaches. */
struct globe_area {
    struct globe_point middle;
    bool box;
    double east_m, north_m;             /* how far it reaches from the middle, either way */
    const struct globe_point *vertices; /* of a polygon; borrowed */
    size_t vertex_count;                /* 0: it is none */
};

/* The polygon with these vertices, which globe_has must accept. As in Valkey, its edges are straight lines in longitude
 * and latitude, so none crosses the 180th meridian, and its middle is the mean of its vertices in space. */
struct globe_area globe_polygon(const struct globe_point *vertices, size_t count);

/* If so, `distance_m` is that from the middle. */
bool globe_contains(const struct globe_area *area, struct globe_point point, double *distance_m);

/* No point of the area differs by more than these degrees from its middle. Asking that first saves most distances. */
struct globe_point globe_reach(const struct globe_area *area);

static inline bool globe_is_within(struct globe_point middle, struct globe_point reach, struct globe_point point)
{
    double east = __builtin_fabs(point.longitude - middle.longitude);
    return __builtin_fabs(point.latitude - middle.latitude) <= reach.latitude &&
           (east <= reach.longitude || 360 - east <= reach.longitude);
}

struct globe_range {
    double begin, end;
};
enum { GLOBE_RANGES_MAX = 10 };

/* Disjoint ranges that hold the scores of all points in the area, that of its middle first; returns how many. */
size_t globe_cover(const struct globe_area *area, struct globe_range out[GLOBE_RANGES_MAX]);

#endif
