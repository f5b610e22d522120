/* How much the loop reads from its clients between two turns (read_budget.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "host/real/read_budget.h"

enum { CONNECTIONS = 101, READ_BYTES = READ_BUDGET_PASS_BYTES / 10 + 1 };

struct loop {
    struct read_budget budget;
    struct read_share shares[CONNECTIONS];
    uint32_t reads[CONNECTIONS];
};

/* The first `count` connections are readable, always in the same order. The very last one sends little. */
static void pass(struct loop *loop, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!read_budget_admits(&loop->budget, &loop->shares[i]))
            continue;
        read_budget_count(&loop->budget, &loop->shares[i], i + 1 == CONNECTIONS ? 100 : READ_BYTES);
        loop->reads[i]++;
    }
    read_budget_end_pass(&loop->budget);
}

static void heavy_senders_share_the_budget_equally_and_a_light_one_never_waits(void **state)
{
    (void)state;
    struct loop loop = {0};
    for (int i = 0; i < 1 + 30; i++)
        pass(&loop, CONNECTIONS);
    for (uint32_t i = 0; i + 1 < CONNECTIONS; i++)
        assert_int_equal(loop.reads[i], 1 + 3);
    assert_int_equal(loop.reads[CONNECTIONS - 1], 1 + 30);
}

static void a_round_does_not_wait_for_connections_that_have_gone(void **state)
{
    (void)state;
    struct loop loop = {0};
    pass(&loop, CONNECTIONS);
    pass(&loop, CONNECTIONS);
    for (int i = 0; i < 5; i++)
        pass(&loop, 1);
    assert_int_equal(loop.reads[0], 2 + 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(heavy_senders_share_the_budget_equally_and_a_light_one_never_waits),
        cmocka_unit_test(a_round_does_not_wait_for_connections_that_have_gone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
