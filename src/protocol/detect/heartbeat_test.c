/* Heartbeats with a fixed timeout, which is 40 ms here: T and D in whole periods. */
#include "protocol/detect/heartbeat.h"

#include "protocol/detect/monitor_testing.h"

static void the_living_are_trusted_for_one_heartbeat_a_period(void **state)
{
    (void)state;
    struct driver *driver = monitors_begin(&heartbeat_protocol);
    uint32_t sends = driver_member(driver, 1)->sends;
    for (int i = 0; i < 100; i++)
        assert_int_equal(monitors_after(driver, 10, 2).level, 0);
    assert_int_equal(driver_member(driver, 1)->sends - sends, 2 * 100);
}

static void a_crash_is_noticed_within_a_period_of_the_timeout_and_for_good(void **state)
{
    (void)state;
    struct driver *driver = monitors_begin(&heartbeat_protocol);
    driver_crash(driver, 2);
    assert_int_equal(monitors_after(driver, 49, 2).level, 0);
    assert_int_equal(monitors_after(driver, 1, 2).level, 1);
    assert_int_equal(driver_member(driver, 1)->suspicions, 1);
    assert_int_equal(monitors_after(driver, 1000, 2).level, 1);
    assert_int_equal(monitors_after(driver, 0, 3).level, 0);
}

static void one_that_was_never_heard_is_suspected_too(void **state)
{
    (void)state;
    struct driver *driver = monitors_begin(&heartbeat_protocol);
    driver_crash(driver, 1);
    driver_crash(driver, 2);
    driver_restart(driver, 1, START_RESTARTED);
    assert_int_equal(monitors_after(driver, 39, 2).level, 0);
    assert_int_equal(monitors_after(driver, 1, 2).level, 1);
    assert_int_equal(monitors_after(driver, 0, 2).incarnation, 0);
}

static void any_message_is_a_heartbeat(void **state)
{
    (void)state;
    struct driver *driver = monitors_begin(&heartbeat_protocol);
    driver->cut[1][0] = true;
    assert_int_equal(monitors_after(driver, 50, 2).level, 1);
    monitors_hear(driver, 9, 1); /* of no member */
    assert_int_equal(monitors_after(driver, 0, 2).level, 1);
    monitors_hear(driver, 2, driver_member(driver, 2)->incarnation);
    assert_int_equal(monitors_after(driver, 49, 2).level, 0);
    assert_int_equal(monitors_after(driver, 1, 2).level, 1);
}

static void a_former_life_ends_no_suspicion_unless_the_disk_was_lost(void **state)
{
    (void)state;
    struct driver *driver = monitors_begin(&heartbeat_protocol);
    uint64_t former = driver_member(driver, 2)->incarnation;
    driver_crash(driver, 2);
    driver_restart(driver, 2, START_RESTARTED);
    assert_true(monitors_after(driver, 10, 2).incarnation > former);
    driver_crash(driver, 2);
    assert_int_equal(monitors_after(driver, 50, 2).level, 1);
    monitors_hear(driver, 2, former);
    assert_int_equal(monitors_after(driver, 0, 2).level, 1);
    driver_event(driver, 1, (struct event){.kind = EVENT_PEER, .peer = {2, PEER_ANEW}});
    monitors_hear(driver, 2, former);
    assert_int_equal(monitors_after(driver, 0, 2).level, 0);
}

static void who_stood_still_blames_nobody(void **state)
{
    (void)state;
    struct driver *driver = monitors_begin(&heartbeat_protocol);
    driver->cut[1][0] = true;
    driver->now_ns += NS_PER_S;
    assert_int_equal(monitors_after(driver, 10, 2).level, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_living_are_trusted_for_one_heartbeat_a_period),
        cmocka_unit_test(a_crash_is_noticed_within_a_period_of_the_timeout_and_for_good),
        cmocka_unit_test(one_that_was_never_heard_is_suspected_too),
        cmocka_unit_test(any_message_is_a_heartbeat),
        cmocka_unit_test(a_former_life_ends_no_suspicion_unless_the_disk_was_lost),
        cmocka_unit_test(who_stood_still_blames_nobody),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
