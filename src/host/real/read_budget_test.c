/* How much the loop reads from its clients between two turns (read_budget.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "host/real/read_budget.h"

enum { CONNECTIONS = 100, READ_BYTES = READ_BUDGET_PASS_BYTES / 10 + 1 };

struct loop {
    struct read_budget budget;
    struct read_share shares[CONNECTIONS];
    uint32_t reads[CONNECTIONS];
};

/* The first `count` connections are readable, always in the same order. */
static void pass(struct loop *loop, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!read_budget_allows(&loop->budget, &loop->shares[i])) {
            read_budget_skip(&loop->budget, &loop->shares[i]);
            continue;
        }
        read_budget_count(&loop->budget, &loop->shares[i], READ_BYTES);
        loop->reads[i]++;
    }
    read_budget_end_pass(&loop->budget);
}

static void heavy_senders_share_the_budget_equally(void **state)
{
    (void)state;
    struct loop loop = {0};
    for (int i = 0; i < 1 + 30; i++)
        pass(&loop, CONNECTIONS);
    for (uint32_t i = 0; i < CONNECTIONS; i++)
        assert_int_equal(loop.reads[i], 3);
}

static void a_round_does_not_wait_for_connections_that_have_gone(void **state)
{
    (void)state;
    struct loop loop = {0};
    pass(&loop, CONNECTIONS);
    pass(&loop, CONNECTIONS);
    for (int i = 0; i < 5; i++)
        pass(&loop, 1);
    assert_int_equal(loop.reads[0], 1 + 4);
}

static void large_replies_end_the_pass_and_their_client_waits_for_the_round(void **state)
{
    (void)state;
    struct read_budget budget = {.round = 1};
    struct read_share first = {0}, second = {0};
    read_budget_count_replies(&budget, &first, READ_BUDGET_PASS_BYTES);
    assert_false(read_budget_allows(&budget, &second) || read_budget_allows_little(&budget, &second));
    read_budget_skip(&budget, &second);
    read_budget_end_pass(&budget);
    assert_false(read_budget_allows(&budget, &first) || read_budget_allows_little(&budget, &first));
    assert_true(read_budget_allows(&budget, &second));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(heavy_senders_share_the_budget_equally),
        cmocka_unit_test(a_round_does_not_wait_for_connections_that_have_gone),
        cmocka_unit_test(large_replies_end_the_pass_and_their_client_waits_for_the_round),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
