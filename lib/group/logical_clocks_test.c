/* The library's logical clocks, against the happened-before relation of random executions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/random.h"
#include "lockstep_clock.h"

enum { PROCESSES = 4, EVENTS = 64 };

struct stamped {
    struct lockstep_lamport lamport;
    uint64_t vector[PROCESSES];
    uint64_t past; /* a bit for each event that happened before it, and its own */
};

static void stamps_follow_cause_and_effect(void **state)
{
    (void)state;
    uint32_t concurrent = 0;
    for (uint64_t seed = 1; seed <= 50; seed++) {
        struct stamped now[PROCESSES] = {0}, events[EVENTS];
        struct random random;
        random_seed(&random, seed);
        for (uint32_t i = 0; i < EVENTS; i++) {
            uint32_t own = (uint32_t)random_below(&random, PROCESSES);
            struct stamped *at = &now[own];
            at->lamport.process = own;
            if (i > 0 && random_chance(&random, 1, 2)) {
                const struct stamped *sent = &events[random_below(&random, i)];
                assert_int_equal(lockstep_lamport_receive(&at->lamport, sent->lamport.time), LOCKSTEP_OK);
                assert_int_equal(lockstep_vector_receive(at->vector, PROCESSES, own, sent->vector), LOCKSTEP_OK);
                at->past |= sent->past;
            } else {
                assert_int_equal(lockstep_lamport_tick(&at->lamport), LOCKSTEP_OK);
                assert_int_equal(lockstep_vector_tick(at->vector, PROCESSES, own), LOCKSTEP_OK);
            }
            at->past |= UINT64_C(1) << i;
            events[i] = *at;
            assert_int_equal(lockstep_vector_compare(at->vector, at->vector, PROCESSES), LOCKSTEP_SAME);
            for (uint32_t j = 0; j < i; j++) {
                bool before = at->past >> j & 1;
                int order = lockstep_lamport_compare(&events[j].lamport, &at->lamport);
                assert_true(before ? order < 0 : order != 0);
                assert_int_equal(lockstep_vector_compare(events[j].vector, at->vector, PROCESSES),
                                 before ? LOCKSTEP_BEFORE : LOCKSTEP_CONCURRENT);
                assert_int_equal(lockstep_vector_compare(at->vector, events[j].vector, PROCESSES),
                                 before ? LOCKSTEP_AFTER : LOCKSTEP_CONCURRENT);
                concurrent += !before;
            }
        }
    }
    assert_true(concurrent > 0);
}

static void a_message_waits_for_its_causes(void **state)
{
    (void)state;
    uint64_t clock[] = {0, 2, 2};
    const uint64_t message[] = {1, 3, 0}, cause[] = {0, 3, 0};
    assert_false(lockstep_vector_deliverable(clock, 3, 0, message));
    assert_true(lockstep_vector_deliverable(clock, 3, 1, cause));
    lockstep_vector_merge(clock, 3, cause);
    assert_false(lockstep_vector_deliverable(clock, 3, 1, cause));
    assert_true(lockstep_vector_deliverable(clock, 3, 0, message));
    assert_false(lockstep_vector_deliverable(clock, 3, 3, cause));
}

static void an_error_leaves_the_clock_as_it_was(void **state)
{
    (void)state;
    struct lockstep_lamport lamport = {5, 1};
    assert_int_equal(lockstep_lamport_receive(&lamport, UINT64_MAX), LOCKSTEP_ERROR_TOO_LARGE);
    assert_int_equal(lamport.time, 5);
    assert_int_equal(lockstep_lamport_receive(&lamport, UINT64_MAX - 1), LOCKSTEP_OK);
    assert_int_equal(lockstep_lamport_tick(&lamport), LOCKSTEP_ERROR_TOO_LARGE);
    uint64_t clock[] = {1, UINT64_MAX};
    const uint64_t before[] = {1, UINT64_MAX}, stamp[] = {2, 0};
    assert_int_equal(lockstep_vector_receive(clock, 2, 0, stamp), LOCKSTEP_ERROR_CORRUPT);
    assert_int_equal(lockstep_vector_receive(clock, 2, 1, stamp), LOCKSTEP_ERROR_TOO_LARGE);
    assert_int_equal(lockstep_vector_receive(clock, 2, 2, stamp), LOCKSTEP_ERROR_INVALID);
    assert_memory_equal(clock, before, sizeof clock);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stamps_follow_cause_and_effect),
        cmocka_unit_test(a_message_waits_for_its_causes),
        cmocka_unit_test(an_error_leaves_the_clock_as_it_was),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
