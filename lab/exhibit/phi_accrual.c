/* The φ accrual detector: accurate again (detectors.h) when heartbeats come as they used to. */
#include "lab/exhibit/detectors.h"

#include "protocol/detect/phi_accrual.h"

static const struct exhibit_need needs[] = {
    {"no-floor", "PHI-4", MISSED_IN_RUNS},
    {"tail-by-subtraction", "FD-C", MISSED_IN_RUNS},
    {"suspected-is-sample", "phi_accrual_test", MISSED_IN_TEST},
    {0},
};

const struct exhibit phi_accrual_exhibit = {
    .protocol = &phi_accrual_protocol,
    .needs = needs,
    .spares = detectors_spares,
    .service = "none",
    .faults = WORLD_ALL_FAULTS,
    .property = &detectors_eventually_perfect,
    .judge = {.finish = detectors_finish},
    /* Each heartbeat changes a window, so they have a budget. */
    .usual = {.nodes = 2,
              .timers = {EXPLORE_UNLIMITED, 12},
              .rounds = true,
              .losses = 3,
              .crashes = 1,
              .restarts = true,
              .symmetry = true},
    .terms = {.purpose = PURPOSE_OBSERVES},
};
