/* Heartbeats with a timeout that learns: here it is 40 ms at first and grows by 30 ms. */
#include "protocol/detect/adaptive_heartbeat.h"

#include "protocol/detect/heartbeat.h"
#include "protocol/detect/monitor_testing.h"

/* Node 2 lives and is heard every 120 ms only, twenty times. How often is it suspected? */
static uint32_t mistakes(struct driver *driver)
{
    uint32_t count = 0;
    driver->cut[1][0] = true;
    for (int i = 0; i < 20; i++) {
        count += monitors_after(driver, 120, 2).level;
        monitors_hear(driver, 2, driver_member(driver, 2)->incarnation);
    }
    driver->cut[1][0] = false;
    return count;
}

static void mistakes_end_where_a_fixed_timeout_goes_on_making_them(void **state)
{
    (void)state;
    assert_int_equal(mistakes(monitors_begin(&heartbeat_protocol)), 20);
    assert_int_equal(mistakes(monitors_begin(&adaptive_heartbeat_protocol)), 3);
}

static void what_is_learned_stays_and_is_of_one_member(void **state)
{
    (void)state;
    struct driver *driver = monitors_begin(&adaptive_heartbeat_protocol);
    (void)mistakes(driver);
    assert_int_equal(monitors_after(driver, 1000, 2).timeout_ns, 130 * NS_PER_MS);
    assert_int_equal(monitors_after(driver, 0, 3).timeout_ns, 40 * NS_PER_MS);
}

static void a_crash_is_noticed_later_then(void **state)
{
    (void)state;
    struct driver *driver = monitors_begin(&adaptive_heartbeat_protocol);
    (void)mistakes(driver);
    driver_crash(driver, 2);
    assert_int_equal(monitors_after(driver, 139, 2).level, 0);
    assert_int_equal(monitors_after(driver, 1, 2).level, 1);
    assert_int_equal(monitors_after(driver, 1000, 2).level, 1);
}

static void neither_a_new_life_nor_a_former_one_shows_a_mistake(void **state)
{
    (void)state;
    struct driver *driver = monitors_begin(&adaptive_heartbeat_protocol);
    uint64_t former = driver_member(driver, 2)->incarnation;
    driver_crash(driver, 2);
    assert_int_equal(monitors_after(driver, 50, 2).level, 1);
    driver_restart(driver, 2, START_RESTARTED);
    assert_int_equal(monitors_after(driver, 10, 2).level, 0);
    driver_crash(driver, 2);
    assert_int_equal(monitors_after(driver, 50, 2).level, 1);
    monitors_hear(driver, 2, former);
    monitors_hear(driver, 9, former); /* of no member */
    assert_int_equal(monitors_after(driver, 0, 2).level, 1);
    assert_int_equal(monitors_after(driver, 0, 2).timeout_ns, 40 * NS_PER_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(mistakes_end_where_a_fixed_timeout_goes_on_making_them),
        cmocka_unit_test(what_is_learned_stays_and_is_of_one_member),
        cmocka_unit_test(a_crash_is_noticed_later_then),
        cmocka_unit_test(neither_a_new_life_nor_a_former_one_shows_a_mistake),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
