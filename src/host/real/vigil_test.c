/* When a node stays awake for its next input (vigil.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/time.h"
#include "host/real/vigil.h"

static struct vigil vigil;
static int64_t now_ns;

static int begin(void **state)
{
    (void)state;
    vigil = (struct vigil){0};
    now_ns = NS_PER_S;
    return 0;
}

/* A client asks again so long after each answer; a vigil gets the processor back after `away_ns`. How many are kept. */
static int serve(int commands, int64_t pause_ns, int64_t away_ns)
{
    int kept = 0;
    for (int i = 0; i < commands; i++) {
        int64_t until_ns = now_ns + VIGIL_USUAL_NS, input_ns = now_ns + pause_ns;
        vigil_answered(&vigil, 1, now_ns);
        if (vigil_is_due(&vigil, now_ns)) {
            kept++;
            now_ns = away_ns > 0 ? now_ns + away_ns : input_ns < until_ns ? input_ns : until_ns;
            vigil_ended(&vigil, input_ns <= now_ns, until_ns, now_ns);
        }
        now_ns = input_ns > now_ns ? input_ns : now_ns;
    }
    return kept;
}

static void a_node_without_clients_sleeps(void **state)
{
    (void)state;
    assert_false(vigil_is_due(&vigil, now_ns));
    assert_int_equal(serve(1, 50 * NS_PER_US, 0), 1);
    assert_false(vigil_is_due(&vigil, now_ns + VIGIL_RECENT_NS));
}

static void a_near_client_is_waited_for_and_a_far_one_is_not(void **state)
{
    (void)state;
    assert_int_equal(serve(1000, 50 * NS_PER_US, 0), 1000);
    assert_in_range(serve(10000, NS_PER_MS, 0), 10000 / 256, 10000 / 256 + 9);
    assert_in_range(serve(1000, 50 * NS_PER_US, 0), 1000 - VIGIL_SLEEPS_MAX, 1000);
}

static void many_clients_are_not_waited_for(void **state)
{
    (void)state;
    for (int i = 0; i < 100; i++)
        vigil_answered(&vigil, 20, now_ns);
    assert_false(vigil_is_due(&vigil, now_ns));
    assert_in_range(serve(1000, 50 * NS_PER_US, 0), 950, 1000);
}

static void a_busy_neighbour_takes_a_fiftieth_of_the_time(void **state)
{
    (void)state;
    int64_t begin_ns = now_ns, away_ns = 4 * NS_PER_MS;
    int kept = serve(100000, 50 * NS_PER_US, away_ns);
    assert_in_range(kept * away_ns, 1, (now_ns - begin_ns) / 45);
}

static void a_pause_of_the_process_is_forgotten_within_a_second(void **state)
{
    (void)state;
    assert_int_equal(serve(1, 50 * NS_PER_US, 3600 * NS_PER_S), 1);
    now_ns += NS_PER_S;
    assert_int_equal(serve(10, 50 * NS_PER_US, 0), 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_node_without_clients_sleeps, begin),
        cmocka_unit_test_setup(a_near_client_is_waited_for_and_a_far_one_is_not, begin),
        cmocka_unit_test_setup(many_clients_are_not_waited_for, begin),
        cmocka_unit_test_setup(a_busy_neighbour_takes_a_fiftieth_of_the_time, begin),
        cmocka_unit_test_setup(a_pause_of_the_process_is_forgotten_within_a_second, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
