/* When the log's writes leave the loop (demand.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "host/real/demand.h"

static bool high_after(struct demand *demand, int writes, uint64_t answers, uint64_t messages)
{
    for (int i = 0; i < writes; i++) {
        demand->answers += answers;
        demand->messages += messages;
        demand_write_begun(demand, 1);
    }
    return demand_is_high(demand);
}

static void a_lone_client_keeps_its_writes_on_the_loop_whatever_came_in_a_pause(void **state)
{
    (void)state;
    struct demand demand = {0};
    assert_false(high_after(&demand, 100, 1, 0));
    assert_false(high_after(&demand, 1, 1000000, 1000000));
    assert_false(high_after(&demand, 1, 1, 0));
}

static void many_clients_or_reads_free_the_loop_for_as_long_as_they_last(void **state)
{
    (void)state;
    struct demand demand = {0};
    assert_true(high_after(&demand, DEMAND_WRITES, 30, 0));
    assert_true(high_after(&demand, 1, 0, 0));
    assert_false(high_after(&demand, 2 * DEMAND_WRITES, 1, 0));
    assert_true(high_after(&demand, DEMAND_WRITES, 0, 1));
    assert_false(high_after(&demand, 2 * DEMAND_WRITES, 0, 0));
}

static void writes_of_many_groups_leave_the_loop_only_for_reads(void **state)
{
    (void)state;
    struct demand demand = {0};
    for (uint64_t reads = 0; reads < 2; reads++) {
        for (int i = 0; i < DEMAND_WRITES; i++) {
            demand.answers = demand.messages = 30;
            demand.reads = reads;
            demand_write_begun(&demand, 12);
        }
        assert_int_equal(demand_is_high(&demand), reads > 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lone_client_keeps_its_writes_on_the_loop_whatever_came_in_a_pause),
        cmocka_unit_test(many_clients_or_reads_free_the_loop_for_as_long_as_they_last),
        cmocka_unit_test(writes_of_many_groups_leave_the_loop_only_for_reads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
