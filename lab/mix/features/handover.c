/* Nodes are restarted now and then, and hand their clients' connections over (lab/world/sites/sites.h). */
#include "lab/mix/feature.h"

static uint64_t taken_before;

static void start(struct mix *mix)
{
    (void)mix;
    taken_before = lines_taken;
}

/* An operator restarts one node at a time, and only in a cluster that looks well. */
static void act(struct mix *mix)
{
    sites.plot.restarts = world_faulty(mix->world) == 0;
    for (uint32_t place = 0; place < mix->world->node_count; place++)
        sites.plot.restarts &= sites.list[place].stop_by_ns == 0;
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return lines_taken > taken_before;
}

const struct feature handover_feature = {.name = "handover",
                                         .evidence = "a connection outlived a restart",
                                         .percent = 25,
                                         .start = start,
                                         .act = act,
                                         .has_occurred = has_occurred};
