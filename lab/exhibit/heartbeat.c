/* Heartbeats with a fixed timeout: a perfect detector (detectors.h) while links are reliable and timely. */
#include "lab/exhibit/detectors.h"

#include "protocol/detect/heartbeat.h"

static const struct exhibit_need needs[] = {
    {"no-allowance", "FD-A", MISSED_IN_RUNS},
    {"watch-heard-only", "FD-C", MISSED_IN_RUNS},
    {"never-trust-again", "FD-A", MISSED_IN_RUNS},
    {"former-life-counts", "FD-L", MISSED_EXPLORED}, /* in runs node/ drops such messages first */
    {0},
};

const struct exhibit heartbeat_exhibit = {
    .protocol = &heartbeat_protocol,
    .needs = needs,
    .spares = detectors_spares,
    .service = "none",
    .faults = WORLD_CRASH | WORLD_POWER | WORLD_DUPLICATE,
    .property = &detectors_perfect,
    .judge = {.finish = detectors_finish},
    /* There D is one period, so one loss is the longest silence that is allowed. */
    .usual = {.nodes = 3,
              .timers = {EXPLORE_UNLIMITED, EXPLORE_UNLIMITED},
              .rounds = true,
              .losses = 1,
              .crashes = 1,
              .restarts = true,
              .symmetry = true},
    .terms = {.purpose = PURPOSE_OBSERVES},
};
