/* SWIM with Lifeguard: accurate again (detectors.h) when the network has healed. */
#include "lab/exhibit/detectors.h"

#include "protocol/detect/swim.h"

static const struct exhibit_need needs[] = {
    {"no-local-health", "swim_test", MISSED_IN_TEST},
    {"no-confirmations", "swim_test", MISSED_IN_TEST},
    {"no-buddy", "swim_test", MISSED_IN_TEST},
    {"no-helpers", "swim_test", MISSED_IN_TEST},
    {"no-refutation", "FD-E", MISSED_IN_RUNS},
    {"alive-wins-ties", "SWIM-1", MISSED_IN_RUNS},
    {"dead-not-probed", "swim_test", MISSED_IN_TEST},
    {0},
};

const struct exhibit swim_exhibit = {
    .protocol = &swim_protocol,
    .needs = needs,
    .spares = detectors_spares,
    .service = "none",
    .faults = WORLD_ALL_FAULTS,
    .property = &detectors_epidemic,
    .judge = {.finish = detectors_finish},
    /* Enough periods for a suspicion to run out, and for the dead to object. */
    .usual = {.nodes = 2,
              .timers = {EXPLORE_UNLIMITED, 10, EXPLORE_UNLIMITED},
              .rounds = true,
              .losses = 1,
              .crashes = 1,
              .restarts = true},
    .terms = {.purpose = PURPOSE_OBSERVES},
};
