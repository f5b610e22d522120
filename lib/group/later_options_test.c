/* Options of a program that was built with a later header: a field that this library lacks must be zero. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "lib/group/station_testing.h"
#include "lockstep_call.h"
#include "lockstep_feed.h"
#include "lockstep_logging.h"

enum { REGION_SIZE = 256 << 20 };

static struct trio trio;
static struct lockstep_station *station;
static char why[LOCKSTEP_WHY_SIZE];

/* Declares `later`, which sets its new field. */
#define LATER(type)                                                                                                    \
    struct {                                                                                                           \
        struct type known;                                                                                             \
        uint64_t added;                                                                                                \
    } later = {.known.size = sizeof later, .added = UINT64_C(1) << 63}

#define REFUSED_UNTIL_ZERO(attempt)                                                                                    \
    do {                                                                                                               \
        assert_int_equal(attempt, LOCKSTEP_ERROR_INVALID);                                                             \
        later.added = 0;                                                                                               \
        assert_int_equal(attempt, LOCKSTEP_OK);                                                                        \
    } while (0)

static int set_up(void **state)
{
    *state = aligned_alloc(HEAP_ALIGNMENT, REGION_SIZE);
    trio_init(&trio, heap_init(*state, REGION_SIZE), (struct station_options){.datagram_bytes_max = 1400});
    station = trio_start(&trio, 1);
    return 0;
}

static int tear_down(void **state)
{
    free(*state);
    return 0;
}

static void of_a_group(void **state)
{
    (void)state;
    struct lockstep_group *group;
    LATER(lockstep_group_options);
    REFUSED_UNTIL_ZERO(lockstep_group_join(station, "g", &later.known, &group));
    later.known.size = SIZE_MAX;
    assert_int_equal(lockstep_group_join(station, "h", &later.known, &group), LOCKSTEP_ERROR_INVALID);
}

static void of_calls(void **state)
{
    (void)state;
    struct lockstep_calls *calls;
    LATER(lockstep_calls_options);
    assert_int_equal(lockstep_calls_open(station, "c", &later.known, &calls, why, sizeof why), LOCKSTEP_ERROR_INVALID);
    assert_non_null(strstr(why, "later release"));
    later.added = 0;
    assert_int_equal(lockstep_calls_open(station, "c", &later.known, &calls, why, sizeof why), LOCKSTEP_OK);
}

static struct lockstep_calls *opened(const char *name)
{
    struct lockstep_calls *calls;
    const struct lockstep_calls_options options = {.size = sizeof options};
    assert_int_equal(lockstep_calls_open(station, name, &options, &calls, why, sizeof why), LOCKSTEP_OK);
    return calls;
}

static void of_one_call(void **state)
{
    (void)state;
    struct lockstep_calls *calls = opened("one");
    LATER(lockstep_call_options);
    REFUSED_UNTIL_ZERO(lockstep_call(calls, "p", NULL, 0, &later.known, NULL));
}

static void of_a_call_to_a_group(void **state)
{
    (void)state;
    struct lockstep_calls *calls = opened("all");
    LATER(lockstep_gather);
    REFUSED_UNTIL_ZERO(lockstep_call_group(calls, "p", NULL, 0, NULL, &later.known, NULL));
}

static void of_a_feed(void **state)
{
    (void)state;
    struct lockstep_feed *feed;
    LATER(lockstep_feed_options);
    REFUSED_UNTIL_ZERO(lockstep_feed_open(station, "f", &later.known, &feed, why, sizeof why));
}

static void ignore(void *context, const struct lockstep_delivery *delivery)
{
    (void)context, (void)delivery;
}

static void of_message_logging(void **state)
{
    (void)state;
    struct lockstep_logging *logging;
    LATER(lockstep_logging_options);
    later.known.scheme = "none";
    later.known.handle = ignore;
    REFUSED_UNTIL_ZERO(lockstep_logging_open(station, "l", &later.known, &logging, why, sizeof why));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(of_a_group),  cmocka_unit_test(of_calls),
        cmocka_unit_test(of_one_call), cmocka_unit_test(of_a_call_to_a_group),
        cmocka_unit_test(of_a_feed),   cmocka_unit_test(of_message_logging),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
