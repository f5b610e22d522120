/* Pings: a perfect detector (detectors.h) while links are reliable and timely. */
#include "lab/exhibit/detectors.h"

#include "protocol/detect/ping.h"

static const struct exhibit_need needs[] = {
    {"no-allowance", "FD-A", MISSED_IN_RUNS},
    {"watch-heard-only", "FD-C", MISSED_IN_RUNS},
    {"any-pong-counts", "ping_test", MISSED_IN_TEST},
    {0},
};

const struct exhibit ping_exhibit = {
    .protocol = &ping_protocol,
    .needs = needs,
    .spares = detectors_spares,
    .service = "none",
    .faults = WORLD_CRASH | WORLD_POWER | WORLD_DUPLICATE,
    .property = &detectors_perfect,
    .judge = {.finish = detectors_finish},
    /* Pings are numbered without end, so they have a budget. There D is one period, and a single loss is too many. */
    .usual = {.nodes = 2,
              .timers = {EXPLORE_UNLIMITED, 12},
              .rounds = true,
              .crashes = 1,
              .restarts = true,
              .symmetry = true},
    .terms = {.purpose = PURPOSE_OBSERVES},
};
