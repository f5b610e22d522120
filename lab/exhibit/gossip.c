/* Gossiped heartbeats: accurate again (detectors.h) when the network has healed. */
#include "lab/exhibit/detectors.h"

#include "protocol/detect/gossip.h"

static const struct exhibit_need needs[] = {
    {"forget-at-once", "GOS-1", MISSED_IN_RUNS},
    {"life-ignored", "GOS-1", MISSED_IN_RUNS},
    {"own-only", "gossip_test", MISSED_IN_TEST},
    {0},
};

const struct exhibit gossip_exhibit = {
    .protocol = &gossip_protocol,
    .needs = needs,
    .spares = detectors_spares,
    .service = "none",
    .faults = WORLD_ALL_FAULTS,
    .property = &detectors_epidemic,
    .judge = {.finish = detectors_finish},
    /* Enough periods for two members to suspect the third. */
    .usual =
        {.nodes = 3, .timers = {EXPLORE_UNLIMITED, 20}, .rounds = true, .losses = 1, .crashes = 1, .restarts = true},
    .terms = {.purpose = PURPOSE_OBSERVES},
};
