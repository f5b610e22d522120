/* Which of two survivors' logs a recovery takes (log_tail.h). */
#include "node/backup/log_tail.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* An entry is {index, time, term, checksum, fingerprint}. The checkpoint's index and time are both `at`. */
#define TAIL(at, ...)                                                                                                  \
    ((struct log_tail){.decided_index = at,                                                                            \
                       .decided_time_ns = at,                                                                          \
                       .entries = (struct tail_entry[]){__VA_ARGS__},                                                  \
                       .count = sizeof((struct tail_entry[]){__VA_ARGS__}) / sizeof(struct tail_entry)})

static void expect_ahead(struct log_tail winner, struct log_tail loser)
{
    assert_true(log_tail_is_ahead(&winner, &loser));
    assert_false(log_tail_is_ahead(&loser, &winner));
    assert_false(log_tail_is_ahead(&winner, &winner));
}

static void a_deposed_leader_loses_though_its_log_is_longer_and_later(void **state)
{
    (void)state;
    struct log_tail deposed = TAIL(1, {2, 2, 1, 0xa, 0xfa}, {3, 50, 1, 0xb, 0xfb}, {4, 60, 1, 0xc, 0xfc});
    expect_ahead(TAIL(1, {2, 2, 1, 0xa, 0xfa}, {3, 3, 2, 0xd, 0xfd}), deposed);
    expect_ahead(TAIL(2, {3, 3, 2, 0xd, 0xfd}), deposed);
    expect_ahead(TAIL(1, {2, 2, 1, 0xa, 0xfa}, {3, 50, 2, 0xd, 0xfd}), deposed); /* the clock has stood still */
    expect_ahead((struct log_tail){.decided_index = 3, .decided_time_ns = 3}, deposed);
    expect_ahead((struct log_tail){.decided_index = 3, .decided_fingerprint = 0xfd}, deposed);
    expect_ahead((struct log_tail){.decided_index = 3, .instance = 1}, deposed);
}

static void a_log_that_goes_on_from_the_other_wins(void **state)
{
    (void)state;
    struct log_tail longer = TAIL(1, {2, 2, 1, 0xa, 0xfa}, {4, 4, 1, 0xb, 0xfb}, {5, 5, 1, 0xc, 0xfc});
    expect_ahead(longer, TAIL(1, {2, 2, 1, 0xa, 0xfa}));
    expect_ahead(longer, TAIL(2, {4, 4, 1, 0xb, 0xfb}));
    expect_ahead(longer, (struct log_tail){.decided_index = 4, .decided_time_ns = 4});
    expect_ahead(longer, (struct log_tail){.decided_index = 4, .decided_fingerprint = 0xfb});
    expect_ahead((struct log_tail){.decided_index = 6}, longer);
}

static void entries_that_a_new_leader_has_proposed_again_are_the_same(void **state)
{
    (void)state;
    expect_ahead(TAIL(1, {2, 2, 1, 0xa, 0xfa}, {3, 3, 1, 0xb, 0xfb}), TAIL(1, {2, 2, 7, 0xa, 0xfa}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_deposed_leader_loses_though_its_log_is_longer_and_later),
        cmocka_unit_test(a_log_that_goes_on_from_the_other_wins),
        cmocka_unit_test(entries_that_a_new_leader_has_proposed_again_are_the_same),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
