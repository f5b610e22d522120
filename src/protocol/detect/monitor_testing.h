/* Three monitors on the driver, with T = 10 ms and D = 25 ms: for the tests of detectors. Test-only. */
#ifndef LOCKSTEP_PROTOCOL_DETECT_MONITOR_TESTING_H
#define LOCKSTEP_PROTOCOL_DETECT_MONITOR_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/time.h"
#include "protocol/detect/monitor.h"
#include "protocol/protocol_driver.h"

/* The first heartbeats have just arrived. A call ends the group of the one before. */
static inline struct driver *monitors_begin(const struct protocol *protocol)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[16 << 20];
    static struct driver driver;
    struct tuning tuning;
    spec_defaults(&tuning);
    tuning.heartbeat_ns = 10 * NS_PER_MS;
    tuning.election_timeout_ns = 25 * NS_PER_MS;
    driver_init_tuned(&driver, heap_init(region, sizeof region), protocol, &(struct driver_service){0}, 3, 0, 1,
                      &tuning);
    assert_true(driver_settle(&driver));
    return &driver;
}

/* What node 1 thinks of that node, so many milliseconds later. */
static inline struct suspicion monitors_after(struct driver *driver, int64_t duration_ms, uint32_t node)
{
    driver_advance(driver, duration_ms * NS_PER_MS + 1); /* with what is due at the end */
    assert_null(driver->failed);
    return ((const struct monitor *)driver_member(driver, 1)->self)->peers[node - 1].now;
}

/* Node 1 gets a message that is not its detector's. */
static inline void monitors_hear(struct driver *driver, uint32_t node, uint64_t incarnation)
{
    const struct event_message message = {.from = {.node = node}, .incarnation = incarnation};
    driver_event(driver, 1, (struct event){.kind = EVENT_MESSAGE, .message = message});
}

#endif
