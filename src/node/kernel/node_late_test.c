/* A busy machine delays again and again, and is told from one moment in which a process stood still. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/time.h"
#include "node/kernel/node_internal.h"

static struct node node;

static int begin(void **state)
{
    (void)state;
    memset(&node, 0, sizeof node);
    node.now_ns = NS_PER_S;
    node_late_refresh(&node);
    return 0;
}

static void pass_ms(int64_t ms)
{
    node.now_ns += ms * NS_PER_MS;
    node_late_refresh(&node);
}

static void after_ms(int64_t ms, bool disk, int64_t late_ms)
{
    pass_ms(ms);
    node_late(&node, disk, late_ms * NS_PER_MS);
}

static int64_t late_ms(void)
{
    return node_late_ns(&node) / NS_PER_MS;
}

static void one_moment_is_nothing(void **state)
{
    (void)state;
    after_ms(200, false, 200);
    for (int64_t i = 1; i <= 10; i++)
        node_late(&node, i % 2 == 0, (200 - i) * NS_PER_MS); /* all that waited meanwhile */
    assert_int_equal(late_ms(), 0);
    after_ms(5000, false, 200);
    after_ms(5000, false, 200);
    assert_int_equal(late_ms(), 0);
}

static void what_recurs_counts(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++)
        after_ms(110, false, 100);
    assert_in_range(late_ms(), 95, 100);
    after_ms(110, false, 200); /* the worst alone says little */
    assert_in_range(late_ms(), 95, 100);
    for (int i = 0; i < 3; i++)
        after_ms(210, false, 200);
    assert_in_range(late_ms(), 190, 200);
}

static void it_is_forgotten_little_by_little(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++)
        after_ms(110, false, 100);
    pass_ms(10000);
    assert_in_range(late_ms(), 45, 50);
    pass_ms(10000);
    assert_int_equal(late_ms(), 0);
}

static void a_disk_may_take_its_time(void **state)
{
    (void)state;
    for (int i = 0; i < 8; i++)
        after_ms(900, false, 900); /* no delay: it was stopped, or cut off */
    assert_int_equal(late_ms(), 0);
    for (int i = 0; i < 8; i++) {
        after_ms(300, false, 50); /* while it writes */
        after_ms(500, true, 800);
    }
    assert_in_range(late_ms(), 650, 800);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, begin)
    const struct CMUnitTest tests[] = {
        TEST(one_moment_is_nothing),
        TEST(what_recurs_counts),
        TEST(it_is_forgotten_little_by_little),
        TEST(a_disk_may_take_its_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
