/* What is done to simulated stations in one run: faults and acts, all drawn from the seed before it begins. A run may
 * leave items out, and the others stay what they are. */
#ifndef LOCKSTEP_HOST_STATIONS_PLAN_H
#define LOCKSTEP_HOST_STATIONS_PLAN_H

#include <stdbool.h>

#include "base/time.h"
#include "lockstep_group.h"

#define STATIONS_HEARTBEAT_NS (25 * NS_PER_MS)
#define STATIONS_TIMEOUT_NS (150 * NS_PER_MS)

enum { STATIONS_ACTS_MAX = 10000, STATIONS_FAULTS_MAX = 16, STATIONS_PAUSES_MAX = 7 };

struct stations_item {
    unsigned fault; /* enum lockstep_fault; 0: an act */
    int64_t from_ns, until_ns;
    uint32_t who;    /* bits by place: of an act or a pause one; who crash; one side of a partition */
    uint32_t amount; /* per cent of the datagrams, or milliseconds. Of a partition, 1: only what `who` send is lost. Of
                        a crash, 1: the others hear of it at once */
    uint64_t random; /* of an act */
    bool for_good;   /* a crash without a restart */
    bool slow_calls; /* a pause of the programs only: `save`, `restore` and their views take up to `amount` ms */
    bool omitted;
};

struct stations_plan {
    uint64_t seed;
    uint32_t count, fault_count; /* faults come first, then the acts, then pauses in turn and slow callbacks */
    struct stations_item items[STATIONS_FAULTS_MAX + STATIONS_ACTS_MAX + STATIONS_PAUSES_MAX];
};

/* The simulation has its defaults filled in. */
void stations_plan_draw(struct stations_plan *plan, const struct lockstep_simulation *simulation, uint64_t seed);

/* "17" is that seed's whole plan, "17:0,4-6" these items of it. False: the text is neither. */
bool stations_plan_read(struct stations_plan *plan, const struct lockstep_simulation *simulation, const char *text);
/* Writes the second form; if that does not fit, the first. */
void stations_plan_write(const struct stations_plan *plan, char *out, size_t size);

#endif
