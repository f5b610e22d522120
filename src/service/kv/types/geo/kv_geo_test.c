/* Places: answers as Redis gives them, and the cover of an area against a look at every point. */
#include "base/test_seed.h"
#include "service/kv/types/geo/globe.h"
#include "service/kv/kv_test.h"

static void answers_have_the_digits_of_redis(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "GEOADD g 13.361389 38.115556 P 15.087269 37.502669 C", ":2|");
    expect(test, "ZSCORE g P", ",3479099956230698|");
    expect(test, "GEOPOS g P x", "*2|*2|,13.36138933897018433|,38.11555639549629859|*-1|");
    expect(test, "GEOHASH g C x", "*2|$11|sqdtr74hyu0|_|");
    expect(test, "GEODIST g P C", "$11|166274.1516|");
    expect(test, "GEORADIUS g 15 37 200 km COUNT 1 WITHDIST", "*1|*2|$1|C|$7|56.4413|");
    expect(test, "GEOSEARCH g FROMMEMBER P BYBOX inf 1e308 mi DESC", "*2|$1|C|$1|P|");
    expect(test, "GEOSEARCH g BYPOLYGON 3 12 37 15 37 13.5 40 WITHDIST", "*1|*2|$1|P|$10|17173.3798|");
    expect(test, "GEOADD g 1 2 a 1 86 b", "-ERR invalid longitude,latitude pair 1.000000,86.000000|");
    expect(test, "GEORADIUS_RO g 15 37 200 km STORE g", "-" KV_ERROR_SYNTAX "|");
    expect(test, "GEOSEARCHSTORE g g FROMLONLAT 15 37 BYRADIUS 100 km STOREDIST", ":1|");
    expect(test, "ZSCORE g C", ",56.4412578701582|");
    kv_test_free(test);
}

static void distances_are_arcs(void **state)
{
    (void)state;
    const double degree_m = 6372797.560856 * 3.141592653589793 / 180;
    for (double arc = 0.25; arc < 179; arc += 0.25) {
        double along = globe_distance_m((struct globe_point){180, 0}, (struct globe_point){arc - 180, 0});
        double over = globe_distance_m((struct globe_point){-90, 90 - arc / 2}, (struct globe_point){90, 90 - arc / 2});
        assert_true(along > arc * degree_m - 1e-6 && along < arc * degree_m + 1e-6);
        assert_true(over > arc * degree_m - 1e-6 && over < arc * degree_m + 1e-6);
    }
}

static double draw(struct random *random, double max)
{
    return (double)random_between(random, -1000000, 1000000) / 1000000 * max;
}

static double clamp(double degrees, double max)
{
    return degrees > max ? max : degrees < -max ? -max : degrees;
}

static void each_point_of_an_area_is_covered_once(void **state)
{
    (void)state;
    struct random random;
    unsigned inside = 0;
    random_seed(&random, test_seed("kv_geo_test"));
    for (int round = 0; round < 3000; round++) {
        double degrees = 180.0 / (1 << round % 27), distance_m;
        struct globe_area area = {.box = round % 2 == 0};
        area.middle.longitude = clamp(draw(&random, 200), 180);
        area.middle.latitude = clamp(draw(&random, 95), 85.05112878);
        area.east_m = (1 + draw(&random, 1)) * degrees * 50000;
        area.north_m = area.box ? (1 + draw(&random, 1)) * degrees * 50000 : area.east_m;
        struct globe_range ranges[GLOBE_RANGES_MAX];
        size_t count = globe_cover(&area, ranges);
        for (int i = 0; i < 60; i++) {
            struct globe_point point = area.middle;
            point.longitude += draw(&random, clamp(degrees * (i % 6), 180));
            point.longitude += point.longitude > 180 ? -360 : point.longitude < -180 ? 360 : 0;
            point.latitude = clamp(point.latitude + draw(&random, degrees), 85.05112878);
            double score = globe_score(point);
            if (!globe_contains(&area, globe_point_of(score), &distance_m))
                continue;
            assert_true(globe_is_within(area.middle, globe_reach(&area), globe_point_of(score)));
            unsigned covered = 0;
            for (size_t at = 0; at < count; at++)
                covered += ranges[at].begin <= score && score < ranges[at].end;
            assert_int_equal(covered, 1);
            inside++;
        }
    }
    assert_true(inside > 10000);
}

static struct globe_point draw_near(struct random *random, struct globe_point middle, double degrees)
{
    middle.longitude = clamp(middle.longitude + draw(random, degrees), 180);
    middle.latitude = clamp(middle.latitude + draw(random, degrees), 85.05112878);
    return middle;
}

static void each_point_of_a_polygon_is_covered_once(void **state)
{
    (void)state;
    struct random random;
    unsigned inside = 0;
    random_seed(&random, test_seed("kv_geo_test"));
    for (int round = 0; round < 3000; round++) {
        double degrees = 360.0 / (1 << round % 25), distance_m;
        struct globe_point near = draw_near(&random, (struct globe_point){0, 0}, 190), vertices[5];
        for (size_t i = 0; i < 5; i++)
            vertices[i] = draw_near(&random, near, degrees);
        struct globe_area area = globe_polygon(vertices, 3 + (size_t)round % 3);
        struct globe_range ranges[GLOBE_RANGES_MAX];
        size_t count = globe_cover(&area, ranges);
        for (int i = 0; i < 60; i++) {
            double score = globe_score(draw_near(&random, near, degrees));
            if (!globe_contains(&area, globe_point_of(score), &distance_m))
                continue;
            unsigned covered = 0;
            for (size_t at = 0; at < count; at++)
                covered += ranges[at].begin <= score && score < ranges[at].end;
            assert_int_equal(covered, 1);
            inside++;
        }
    }
    assert_true(inside > 3000);
}

/* A square that is symmetric about a point of the equator has that point as its middle. */
static void a_polygon_has_its_middle_in_every_quadrant(void **state)
{
    (void)state;
    for (double east = -175; east <= 175; east += 12.5) {
        struct globe_point square[] = {{east - 5, -5}, {east + 5, -5}, {east + 5, 5}, {east - 5, 5}};
        assert_true(globe_distance_m(globe_polygon(square, 4).middle, (struct globe_point){east, 0}) < 1e-6);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answers_have_the_digits_of_redis),
        cmocka_unit_test(distances_are_arcs),
        cmocka_unit_test(each_point_of_an_area_is_covered_once),
        cmocka_unit_test(each_point_of_a_polygon_is_covered_once),
        cmocka_unit_test(a_polygon_has_its_middle_in_every_quadrant),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
