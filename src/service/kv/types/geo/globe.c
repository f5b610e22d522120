/* Points, distances and areas (globe.h). Distances are stored by STOREDIST and decide what a search finds, so logs
 * depend on every rounding here. */
#include "service/kv/types/geo/globe.h"

#include <stdint.h>

enum { STEP_BITS = 26, STEPS = 1 << STEP_BITS };

#define PI 3.141592653589793
#define PI_REST 1.2246467991473532e-16 /* what the double lacks */
#define DEGREE (PI / 180)
#define RADIUS_M 6372797.560856
#define LONGITUDE_MAX 180.0
#define LATITUDE_MAX 85.05112878 /* where the square Mercator map ends */

static double magnitude(double x)
{
    return x < 0 ? -x : x;
}

static double lesser(double a, double b)
{
    return a < b ? a : b;
}

static double greater(double a, double b)
{
    return a > b ? a : b;
}

/* --- functions, to a few units of the last place --- */

/* 1/first! - square/(first + 2)! + square^2/(first + 4)! - ... */
static double taylor_tail(double square, int first)
{
    static const double inverse_factorials[] = {
        1,                   1,                    1 / 2.0,               1 / 6.0,
        1 / 24.0,            1 / 120.0,            1 / 720.0,             1 / 5040.0,
        1 / 40320.0,         1 / 362880.0,         1 / 3628800.0,         1 / 39916800.0,
        1 / 479001600.0,     1 / 6227020800.0,     1 / 87178291200.0,     1 / 1307674368000.0,
        1 / 20922789888000.0, 1 / 355687428096000.0, 1 / 6402373705728000.0,
    };
    double sum = 0;
    for (int term = first + 14; term >= first; term -= 2)
        sum = inverse_factorials[term] - square * sum;
    return sum;
}

/* Both of x + rest, where x is at most pi/4 and the rest tiny. */
static double small_sine(double x, double rest)
{
    return x + (rest * (1 - x * x / 2) - x * x * x * taylor_tail(x * x, 3));
}

static double small_cosine(double x, double rest)
{
    double square = x * x, head = 1 - square / 2, rounded_off = 1 - head - square / 2;
    return head + (rounded_off + square * square * taylor_tail(square, 4) - x * rest);
}

/* From 0 to pi. */
static double sine(double x)
{
    if (x <= PI / 4)
        return small_sine(x, 0);
    return x <= 3 * PI / 4 ? small_cosine(PI / 2 - x, PI_REST / 2) : small_sine(PI - x, PI_REST);
}

/* From -pi/2 to pi/2. */
static double cosine(double x)
{
    return magnitude(x) <= PI / 4 ? small_cosine(x, 0) : small_sine(PI / 2 - magnitude(x), PI_REST / 2);
}

/* Newton's method from half the exponent. The last step splits the root, so that what its square lacks is exact. */
static double square_root(double x)
{
    union {
        double value;
        uint64_t bits;
    } root = {x}, high;
    if (x < 0x1p-1000)
        return 0;
    root.bits = root.bits / 2 + (UINT64_C(1023) << 51);
    for (int step = 0; step < 3; step++)
        root.value = (root.value + x / root.value) / 2;
    high.bits = root.bits >> 27 << 27;
    return high.value + (x - high.value * high.value) / (high.value + root.value);
}

/* Up to 1/2, by its series. */
static double small_arcsine(double x)
{
    double tail = 0, term = x;
    for (int odd = 1; term > x * 0x1p-56; odd += 2) {
        term *= x * x * odd / (odd + 1);
        tail += term / (odd + 2);
    }
    return x + tail;
}

/* From 0; what is above 1 counts as 1. */
static double arcsine(double x)
{
    return x <= 0.5 ? small_arcsine(x) : PI / 2 - (2 * small_arcsine(square_root((1 - x) / 2)) - PI_REST / 2);
}

/* From -pi to pi. */
static double signed_sine(double x)
{
    return x < 0 ? -sine(-x) : sine(x);
}

static double signed_cosine(double x)
{
    return magnitude(x) <= PI / 2 ? cosine(x) : -cosine(PI - magnitude(x));
}

/* The angle of the point (x, y), from -pi to pi. It uses the smaller coordinate, where the arcsine is precise. */
static double angle_of(double x, double y)
{
    double radius = square_root(x * x + y * y);
    if (radius == 0)
        return 0;
    double angle = arcsine(lesser(magnitude(x), magnitude(y)) / radius);
    angle = magnitude(y) > magnitude(x) ? PI / 2 - angle : angle;
    angle = x < 0 ? PI - angle : angle;
    return y < 0 ? -angle : angle;
}

/* --- scores --- */

static const uint64_t STRIPES[] = {0x5555555555555555, 0x3333333333333333, 0x0f0f0f0f0f0f0f0f,
                                   0x00ff00ff00ff00ff, 0x0000ffff0000ffff, 0x00000000ffffffff};

static uint64_t to_even_bits(uint64_t bits)
{
    for (int i = 4; i >= 0; i--)
        bits = (bits | bits << (1 << i)) & STRIPES[i];
    return bits;
}

static uint64_t of_even_bits(uint64_t bits)
{
    bits &= STRIPES[0];
    for (int i = 0; i <= 4; i++)
        bits = (bits | bits >> (1 << i)) & STRIPES[i + 1];
    return bits;
}

static uint64_t interleave(int64_t column, int64_t row)
{
    return to_even_bits((uint64_t)column) << 1 | to_even_bits((uint64_t)row);
}

/* `max` itself is one step beyond the grid, as in Redis. */
static int64_t step_of(double degrees, double max)
{
    return (int64_t)((degrees + max) / (2 * max) * STEPS);
}

static double middle_of(uint64_t step, double max)
{
    double begin = (double)step / STEPS * (2 * max) - max, end = (double)(step + 1) / STEPS * (2 * max) - max;
    return lesser((begin + end) / 2, max);
}

bool globe_has(struct globe_point point)
{
    return magnitude(point.longitude) <= LONGITUDE_MAX && magnitude(point.latitude) <= LATITUDE_MAX;
}

double globe_score(struct globe_point point)
{
    return (double)interleave(step_of(point.longitude, LONGITUDE_MAX), step_of(point.latitude, LATITUDE_MAX));
}

struct globe_point globe_point_of(double score)
{
    uint64_t bits = magnitude(score) < 0x1p63 ? (uint64_t)(int64_t)score : 0;
    return (struct globe_point){middle_of(of_even_bits(bits >> 1), LONGITUDE_MAX),
                                middle_of(of_even_bits(bits), LATITUDE_MAX)};
}

void globe_hash(struct globe_point point, char out[GLOBE_HASH_SIZE])
{
    uint64_t bits = interleave(step_of(point.longitude, LONGITUDE_MAX), step_of(point.latitude, 90));
    for (int i = 0; i < GLOBE_HASH_SIZE - 1; i++)
        out[i] = "0123456789bcdefghjkmnpqrstuvwxyz"[bits >> (2 * STEP_BITS - 5 * (i + 1)) & 31];
    out[GLOBE_HASH_SIZE - 1] = '0';
}

/* --- distances and areas --- */

double globe_distance_m(struct globe_point from, struct globe_point to)
{
    double across = sine(magnitude(to.longitude * DEGREE - from.longitude * DEGREE) / 2);
    double rise = magnitude(to.latitude * DEGREE - from.latitude * DEGREE);
    if (across == 0)
        return RADIUS_M * rise;
    double up = sine(rise / 2);
    double haversine = up * up + cosine(from.latitude * DEGREE) * cosine(to.latitude * DEGREE) * across * across;
    return 2 * RADIUS_M * arcsine(square_root(haversine));
}

struct globe_area globe_polygon(const struct globe_point *vertices, size_t count)
{
    double x = 0, y = 0, z = 0;
    for (size_t i = 0; i < count; i++) {
        double longitude = vertices[i].longitude * DEGREE, latitude = vertices[i].latitude * DEGREE;
        x += cosine(latitude) * signed_cosine(longitude);
        y += cosine(latitude) * signed_sine(longitude);
        z += signed_sine(latitude);
    }
    struct globe_point middle = {angle_of(x, y) / DEGREE, angle_of(square_root(x * x + y * y), z) / DEGREE};
    return (struct globe_area){.middle = middle, .vertices = vertices, .vertex_count = count};
}

/* A point is inside if an odd number of edges cross its parallel to the east of it. */
static bool polygon_contains(const struct globe_area *area, struct globe_point point)
{
    bool inside = false;
    struct globe_point previous = area->vertices[area->vertex_count - 1];
    for (size_t i = 0; i < area->vertex_count; previous = area->vertices[i++]) {
        struct globe_point vertex = area->vertices[i];
        if ((vertex.latitude > point.latitude) == (previous.latitude > point.latitude))
            continue;
        double east = previous.longitude - vertex.longitude, north = previous.latitude - vertex.latitude;
        inside ^= point.longitude < east * (point.latitude - vertex.latitude) / north + vertex.longitude;
    }
    return inside;
}

bool globe_contains(const struct globe_area *area, struct globe_point point, double *distance_m)
{
    if (area->vertex_count > 0 && !polygon_contains(area, point))
        return false;
    struct globe_point corner = {area->middle.longitude, point.latitude};
    if (area->box &&
        (globe_distance_m(area->middle, corner) > area->north_m || globe_distance_m(corner, point) > area->east_m))
        return false;
    *distance_m = globe_distance_m(area->middle, point);
    return area->box || area->vertex_count > 0 || *distance_m <= area->east_m;
}

/* The greatest difference in longitude between the middle and a point of the area, in radians. */
static double reach_east(const struct globe_area *area)
{
    double arc = lesser(area->east_m / RADIUS_M, PI), latitude = magnitude(area->middle.latitude) * DEGREE;
    double poleward = latitude + area->north_m / RADIUS_M;
    if (area->box)
        return 2 * arcsine(sine(arc / 2) / cosine(lesser(poleward, LATITUDE_MAX * DEGREE)));
    return poleward >= PI / 2 ? PI : arcsine(sine(arc) / cosine(latitude));
}

/* With much room for rounding. Where an area is wide or near a pole, nothing is said. */
struct globe_point globe_reach(const struct globe_area *area)
{
    const double narrow_m = 500000, slack = 1e-6;
    if (area->vertex_count > 0 || !(area->east_m < narrow_m && area->north_m < narrow_m) ||
        magnitude(area->middle.latitude) > 75)
        return (struct globe_point){720, 720};
    return (struct globe_point){1.01 * reach_east(area) / DEGREE + slack,
                                1.01 * area->north_m / RADIUS_M / DEGREE + slack};
}

/* The steps that an area spans along one axis, counted from a whole turn back so that none is negative. */
struct extent {
    int64_t low, middle, high;
};

static struct extent extent_of(double degrees, double reach_radians, double max)
{
    enum { SLACK = 2 }; /* for rounding */
    int64_t middle = step_of(degrees, max), reach = (int64_t)(reach_radians / DEGREE / (2 * max) * STEPS) + SLACK;
    middle += middle < STEPS ? STEPS : STEPS - 1;
    return (struct extent){middle - reach, middle, middle + reach};
}

/* Whether it has a step in the square of 2^shift steps that is so many away from that of its middle. */
static bool reaches(struct extent extent, int shift, int away)
{
    int64_t square = (extent.middle >> shift) + away;
    return extent.low >> shift <= square && square <= extent.high >> shift;
}

/* Squares of the size that Redis begins with, so that unsorted answers mostly come in its order. */
static int usual_shift(const struct globe_area *area)
{
    const double half_map_m = 20037726.37;
    double east_m = lesser(area->east_m, half_map_m), north_m = area->box ? lesser(area->north_m, half_map_m) : 0;
    double radius_m = square_root(east_m * east_m + north_m * north_m), latitude = magnitude(area->middle.latitude);
    int shift = STEP_BITS + 1 + (latitude > 66) + (latitude > 80);
    for (; shift > 0 && radius_m < half_map_m; radius_m *= 2)
        shift--;
    return shift < STEP_BITS ? shift : STEP_BITS - 1;
}

/* Begins with squares of 2^shift steps, and takes larger ones until nine of them suffice. */
static size_t cover_extents(struct extent x, struct extent y, int shift, struct globe_range out[GLOBE_RANGES_MAX])
{
    static const int around[9][2] = {{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};
    bool at_edge = x.low <= STEPS || x.high >= 2 * STEPS || y.high >= 2 * STEPS;
    y.low = y.low < STEPS ? STEPS : y.low;
    y.high = y.high < 2 * STEPS ? y.high : 2 * STEPS - 1;
    while (shift < STEP_BITS - 1 &&
           (reaches(x, shift, -2) || reaches(x, shift, 2) || reaches(y, shift, -2) || reaches(y, shift, 2)))
        shift++;
    size_t count = 0;
    for (size_t i = 0; i < 9; i++) {
        int east = around[i][0], north = around[i][1];
        bool west_is_east = east < 0 && shift == STEP_BITS - 1 && reaches(x, shift, 1);
        if (!reaches(x, shift, east) || !reaches(y, shift, north) || west_is_east)
            continue;
        int64_t side = STEPS >> shift;
        uint64_t square = interleave(((x.middle >> shift) + east) % side, ((y.middle >> shift) + north) % side);
        out[count++] = (struct globe_range){(double)(square << 2 * shift), (double)((square + 1) << 2 * shift)};
    }
    if (at_edge) /* what lies on it has a score beyond all squares */
        out[count++] = (struct globe_range){0x1p52, 0x1p54};
    return count;
}

static struct extent extent_between(double low, double high, double max)
{
    return extent_of((low + high) / 2, (high - low) / 2 * DEGREE, max);
}

static size_t cover_polygon(const struct globe_area *area, struct globe_range out[GLOBE_RANGES_MAX])
{
    struct globe_point low = area->vertices[0], high = low;
    for (size_t i = 1; i < area->vertex_count; i++) {
        struct globe_point vertex = area->vertices[i];
        low = (struct globe_point){lesser(low.longitude, vertex.longitude), lesser(low.latitude, vertex.latitude)};
        high = (struct globe_point){greater(high.longitude, vertex.longitude), greater(high.latitude, vertex.latitude)};
    }
    return cover_extents(extent_between(low.longitude, high.longitude, LONGITUDE_MAX),
                         extent_between(low.latitude, high.latitude, LATITUDE_MAX), 0, out);
}

size_t globe_cover(const struct globe_area *area, struct globe_range out[GLOBE_RANGES_MAX])
{
    if (area->vertex_count > 0)
        return cover_polygon(area, out);
    struct extent x = extent_of(area->middle.longitude, reach_east(area), LONGITUDE_MAX);
    struct extent y = extent_of(area->middle.latitude, lesser(area->north_m / RADIUS_M, PI), LATITUDE_MAX);
    return cover_extents(x, y, usual_shift(area), out);
}
