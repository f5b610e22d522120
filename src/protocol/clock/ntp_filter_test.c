/* NTP's clock filter and intersection (RFC 5905, sections 10 and 11.2.1). */
#include "protocol/clock/ntp_filter.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/random.h"
#include "base/time.h"

/* The other clock is `ahead_ms` ahead. */
static struct ntp_sample trip(int64_t at_ms, int64_t there_ms, int64_t back_ms, int64_t ahead_ms)
{
    struct ntp_sample sample;
    assert_true(ntp_sample_of(at_ms * NS_PER_MS, (at_ms + there_ms + ahead_ms) * NS_PER_MS,
                              (at_ms + there_ms + back_ms) * NS_PER_MS, &sample));
    return sample;
}

static void asymmetry_shifts_the_offset_by_half_of_it(void **state)
{
    (void)state;
    assert_int_equal(trip(0, 20, 20, 500).offset_ns, 500 * NS_PER_MS);
    assert_int_equal(trip(0, 35, 5, 500).offset_ns, 515 * NS_PER_MS);
    assert_int_equal(trip(0, 0, 40, 500).offset_ns, 480 * NS_PER_MS);
    assert_int_equal(trip(0, 0, 40, 500).error_ns, 20 * NS_PER_MS);
    struct ntp_sample unused;
    assert_false(ntp_sample_of(2, 5, 1, &unused) || ntp_sample_of(INT64_MIN, 5, 1, &unused));
    assert_false(ntp_sample_of(1, INT64_MAX, 2, &unused) || ntp_sample_of(1, INT64_MIN, 2, &unused));
}

static void the_fastest_of_eight_counts_until_the_clock_is_set(void **state)
{
    (void)state;
    struct ntp_filter filter = {.count = 0};
    struct ntp_sample best;
    assert_false(ntp_filter_read(&filter, 0, 100000, &best));
    assert_true(ntp_filter_add(&filter, trip(0, 1, 1, 500)));
    for (int64_t second = 1; second <= NTP_SAMPLES; second++) {
        assert_true(ntp_filter_read(&filter, second * NS_PER_S, 100000, &best));
        assert_int_equal(best.offset_ns, 500 * NS_PER_MS);
        assert_int_equal(best.error_ns, NS_PER_MS + second * 100 * NS_PER_US);
        assert_true(ntp_filter_add(&filter, trip(second * 1000, 30, 2, 500)));
    }
    assert_true(ntp_filter_read(&filter, 9 * NS_PER_S, 100000, &best));
    assert_int_equal(best.offset_ns, 514 * NS_PER_MS);
    assert_false(ntp_filter_add(&filter, trip(8000, 1, 1, 0)));
    assert_true(ntp_filter_add(&filter, trip(9000, 50, 50, 900)));
    assert_true(ntp_filter_read(&filter, 10 * NS_PER_S, 100000, &best));
    assert_int_equal(best.offset_ns, 900 * NS_PER_MS);
}

static void the_intersection_is_that_of_counting_each_point(void **state)
{
    (void)state;
    struct random random;
    random_seed(&random, 1);
    for (int round = 0; round < 2000; round++) {
        struct ntp_interval intervals[7], found, counted = {0, 0};
        uint32_t count = 1 + (uint32_t)random_below(&random, 7), most = 0;
        for (uint32_t i = 0; i < count; i++) {
            intervals[i].low = random_between(&random, -20, 20);
            intervals[i].high = intervals[i].low + random_between(&random, 0, 15);
        }
        for (int64_t point = -20; point <= 35; point++) {
            uint32_t depth = 0;
            for (uint32_t i = 0; i < count; i++)
                depth += ntp_overlap(intervals[i], (struct ntp_interval){point, point});
            counted.low = depth > most ? point : counted.low;
            counted.high = depth >= most ? point : counted.high;
            most = depth > most ? depth : most;
        }
        assert_int_equal(ntp_intersect(intervals, count, &found), most);
        assert_memory_equal(&found, &counted, sizeof found);
    }
    assert_int_equal(ntp_median((int64_t[]){9, -4, 2}, 3), 2);
    assert_int_equal(ntp_median((int64_t[]){INT64_MAX, -INT64_MAX}, 2), 0);
}

static void a_drift_is_rounded_up_however_large(void **state)
{
    (void)state;
    for (int64_t seconds = 1; seconds < 1000000; seconds *= 2) {
        for (int64_t rate_ppb = 1; rate_ppb < NS_PER_S; rate_ppb *= 3) {
            assert_int_equal(ntp_drift_ns(seconds * NS_PER_S - 1, rate_ppb), seconds * rate_ppb);
            assert_int_equal(ntp_drift_ns(seconds * NS_PER_S, rate_ppb), seconds * rate_ppb);
            assert_int_equal(ntp_drift_ns(seconds * NS_PER_S + 1, rate_ppb), seconds * rate_ppb + 1);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(asymmetry_shifts_the_offset_by_half_of_it),
        cmocka_unit_test(the_fastest_of_eight_counts_until_the_clock_is_set),
        cmocka_unit_test(the_intersection_is_that_of_counting_each_point),
        cmocka_unit_test(a_drift_is_rounded_up_however_large),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
