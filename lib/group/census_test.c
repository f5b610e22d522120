/* The founding of a set, and founders that lose their directories (census.h). Each seat has one file. */
#include "lib/group/census.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "lib/group/station_testing.h"

enum { REGION_SIZE = 256 << 20, LONG_MS = 5000 };

static struct trio trio;
static struct buffer files[TRIO];
static void *regions[1 + TRIO];

static int open_file(void *context, const char *directory, const char *name, struct buffer *bytes, void **file,
                     char *why, size_t why_size)
{
    struct buffer *kept = &files[(struct seat *)context - trio.seats];
    (void)directory, (void)name, (void)why, (void)why_size;
    *file = kept;
    return kept->size == 0 || buffer_append(bytes, kept->data, kept->size) ? OK : ERROR_NO_MEMORY;
}

static int write_file(void *file, struct span bytes, bool anew)
{
    assert_true(anew);
    buffer_clear(file);
    return buffer_append(file, bytes.data, bytes.size) ? OK : ERROR_NO_MEMORY;
}

static struct lockstep_station *at(uint32_t id)
{
    return trio.seats[id - 1].station;
}

static void start(uint32_t id)
{
    trio.seats[id - 1].heap = heap_init(regions[id], REGION_SIZE);
    trio.options.seed = id;
    trio_start(&trio, id);
}

static void crash(uint32_t id)
{
    trio.seats[id - 1].station = NULL;
}

static void start_emptied(uint32_t id)
{
    buffer_clear(&files[id - 1]);
    start(id);
}

static void found(void)
{
    for (uint32_t id = 1; id <= TRIO; id++)
        start(id);
    trio_run(&trio, LONG_MS);
    for (uint32_t id = 1; id <= TRIO; id++)
        assert_true(at(id)->majority && at(id)->present == 7);
}

static void two_and_three_wait_for_one(void)
{
    trio_run(&trio, LONG_MS);
    for (uint32_t id = 2; id <= 3; id++) {
        assert_false(at(id)->majority);
        assert_true(station_unheard_founders(at(id)) == set_of(0));
    }
}

static int set_up(void **unused)
{
    static const struct journal_door door = {.open = open_file, .write = write_file};
    static const struct station_address addresses[TRIO] = {{{1}}, {{2}}, {{3}}};
    (void)unused;
    for (int i = 0; i <= TRIO; i++)
        assert_non_null(regions[i] = aligned_alloc(4096, REGION_SIZE));
    trio_init(&trio, heap_init(regions[0], REGION_SIZE),
              (struct station_options){.data = "set", .addresses = addresses, .datagram_bytes_max = 1400});
    trio.journals = &door;
    for (int i = 0; i < TRIO; i++)
        buffer_init(&files[i], trio.heap);
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    for (int i = 0; i <= TRIO; i++)
        free(regions[i]);
    return 0;
}

static void the_founding_takes_all_and_a_restart_only_a_majority(void **unused)
{
    (void)unused;
    start(2);
    start(3);
    two_and_three_wait_for_one();
    found();
    crash(1);
    start(2);
    start(3);
    trio_run(&trio, LONG_MS);
    assert_true(at(2)->majority && at(2)->present == 6);
}

/* That one could not tell the others from their successors. */
static void a_founder_that_was_heard_and_has_heard_nobody_is_awaited(void **unused)
{
    (void)unused;
    start(1);
    start(2);
    start(3);
    trio_round(&trio);
    crash(1);
    two_and_three_wait_for_one();
    assert_true(at(2)->census->list.entries[0].identity != 0);
}

static void an_emptied_majority_founds_no_second_set(void **unused)
{
    (void)unused;
    found();
    crash(1);
    start_emptied(2);
    start_emptied(3);
    two_and_three_wait_for_one();
    start(1);
    trio_run(&trio, LONG_MS);
    for (uint32_t id = 2; id <= 3; id++)
        assert_non_null(strstr(station_failure(at(id)), "the set exists already"));
    assert_null(station_failure(at(1)));
}

static void a_second_founding_ignores_the_datagrams_of_the_first(void **unused)
{
    (void)unused;
    found();
    uint8_t former[HEADER_SIZE];
    station_seal(at(2), CALLS_SLOT, 0, 0, span_of(NULL, 0), span_of(NULL, 0), former);
    assert_int_equal(station_receive(at(1), span_of(former, sizeof former), trio.now_ns), 2);
    for (uint32_t id = 1; id <= TRIO; id++) {
        buffer_clear(&files[id - 1]);
        buffer_clear(&trio.seats[id - 1].inbox);
    }
    found();
    assert_int_equal(station_receive(at(1), span_of(former, sizeof former), trio.now_ns), STATION_IGNORED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_founding_takes_all_and_a_restart_only_a_majority, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_founder_that_was_heard_and_has_heard_nobody_is_awaited, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_emptied_majority_founds_no_second_set, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_second_founding_ignores_the_datagrams_of_the_first, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
