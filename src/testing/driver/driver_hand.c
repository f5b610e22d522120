/* A test by hand: disks, timers and the network move when it says so. */
#include "base/time.h"
#include "testing/driver/driver_internal.h"

void driver_stored(struct driver *driver, uint32_t node, uint64_t position)
{
    struct driver_member *member = driver_member(driver, node);
    if (position > member->last_position)
        position = member->last_position;
    if (!member->up || position <= member->stored)
        return;
    member->stored = position;
    driver_send_held(driver, member);
    driver_tell_stored(driver, member);
}

void driver_state(struct driver *driver, uint32_t node)
{
    struct driver_member *member = driver_member(driver, node);
    if (member->has_pending || (member->adopting && member->stored >= member->adopt_after))
        driver_step(driver, node, driver_finish_state(driver, member));
}

void driver_fire(struct driver *driver, uint32_t node)
{
    struct driver_member *member = driver_member(driver, node);
    for (;;) {
        const struct effect_arm *first = NULL;
        for (uint32_t i = 0; i < member->runner.timers.count; i++) {
            const struct effect_arm *timer = &member->runner.timers.list[i];
            if (timer->at_ns <= driver->now_ns && (first == NULL || timer->name < first->name))
                first = timer;
        }
        if (first == NULL)
            return;
        uint32_t place = (uint32_t)(first - member->runner.timers.list);
        driver_step(driver, node, runner_take_timer(&member->runner, place));
    }
}

void driver_hop(struct driver *driver)
{
    for (uint32_t left = driver->message_count; left > 0; left--)
        driver_receive(driver, driver_take(driver, 0));
}

void driver_pump(struct driver *driver)
{
    for (bool busy = true; busy;) {
        busy = driver->message_count > 0;
        if (busy)
            driver_receive(driver, driver_take(driver, 0));
        for (uint32_t i = 0; i < driver->member_count; i++) {
            const struct driver_member *member = &driver->members[i];
            bool writing = member->stored < member->last_position || member->has_pending || member->adopting;
            if (!writing || !member->auto_store || !member->up)
                continue;
            busy = true;
            driver_stored(driver, i + 1, member->last_position);
            driver_state(driver, i + 1);
        }
    }
}

void driver_run(struct driver *driver, int64_t duration_ms)
{
    for (int64_t i = 0; i < duration_ms; i++) {
        driver->now_ns += NS_PER_MS;
        for (uint32_t node = 1; node <= driver->member_count; node++) {
            driver_fire(driver, node);
            driver_pump(driver);
        }
    }
}
