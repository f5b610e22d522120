/* Heartbeats with a timeout that learns: an eventually perfect detector (detectors.h), whatever is lost or late. */
#include "lab/exhibit/detectors.h"

#include "protocol/detect/adaptive_heartbeat.h"

static const struct exhibit_need needs[] = {
    {"timeout-fixed", "ADA-2", MISSED_IN_RUNS},
    {"restart-is-mistake", "ADA-3", MISSED_IN_RUNS},
    {"never-trust-again", "FD-E", MISSED_IN_RUNS},
    {"timely-resets", "ADA-1", MISSED_IN_RUNS},
    {0},
};

const struct exhibit adaptive_heartbeat_exhibit = {
    .protocol = &adaptive_heartbeat_protocol,
    .needs = needs,
    .spares = detectors_spares,
    .service = "none",
    .faults = WORLD_ALL_FAULTS,
    .property = &detectors_eventually_perfect,
    .judge = {.finish = detectors_finish},
    /* A network that is timely after some losses: two in a row make the first mistake, three more the second. */
    .usual = {.nodes = 2,
              .timers = {EXPLORE_UNLIMITED, EXPLORE_UNLIMITED},
              .rounds = true,
              .losses = 5,
              .crashes = 1,
              .restarts = true,
              .symmetry = true},
    .terms = {.purpose = PURPOSE_OBSERVES},
};
