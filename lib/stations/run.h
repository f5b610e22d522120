/* One run of simulated stations in virtual time: the plan is done, the faults end, and all must come to rest.
 *
 * A step takes no time, except for the slow callbacks that the plan names. Each pair of processes has a latency of its
 * own, from the seed. What a fault does to a datagram is drawn from its ends and its moment, so that leaving an item
 * out of the plan moves little else. */
#ifndef LOCKSTEP_HOST_STATIONS_RUN_H
#define LOCKSTEP_HOST_STATIONS_RUN_H

#include "lib/stations/plan.h"
#include "lib/stations/story.h"

/* Of a run and of each of its processes. */
#define STATIONS_REGION_SIZE_MAX ((size_t)2 << 30)

struct stations_setting {
    struct lockstep_simulation simulation; /* with its defaults filled in */
    const char *const *rules_off;          /* lib/group/station_internal.h */
    uint8_t *regions;                      /* one more than there are processes */
    size_t region_size;
};

/* What happened, and what went wrong, goes to the story, which has been begun. A failure of this kind is a station's
 * refusal of its options. */
#define STATIONS_REFUSED "options"
void stations_run(const struct stations_setting *setting, const struct stations_plan *plan, struct story *story);

/* lockstep_group_simulate, with rules of the stations switched off. */
int stations_simulate(const struct lockstep_simulation *simulation, const char *const *rules_off);

#endif
