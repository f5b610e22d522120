/* An overlay in the light host, which grows by joins, and whose lookups are counted.
 *
 * The period is 10 s, which is longer than any lookup. The network is a tree of four continents with four regions each,
 * so a message takes 2 ms within a region, 12 ms within a continent and 92 ms between two. */
#ifndef LOCKSTEP_LAB_MEASURE_SWARM_H
#define LOCKSTEP_LAB_MEASURE_SWARM_H

#include "lab/light/light.h"
#include "lab/measure/measure.h"
#include "lessons/overlay/overlay.h"

enum { SWARM_HOPS_MAX = 255 }; /* more count as so many */

struct swarm_tally {
    uint32_t asked, right;      /* lookups, and those that the key's owner answered within a period */
    uint32_t answered;          /* also later */
    uint64_t messages;          /* that carried them */
    uint64_t to_enter, to_fill; /* messages by which Chord's newcomers find their place, and their first fingers */
    struct mean hops, delay_ms;
    uint32_t by_hops[SWARM_HOPS_MAX + 1];
};

struct swarm {
    struct light *light;
    const struct protocol *protocol;
    uint32_t count;
    struct random random;
    struct swarm_tally tally;
    int64_t asked_ns[LIGHT_MEMBERS_MAX];    /* by place, of its open lookup; 0: it has none */
    const void *members[LIGHT_MEMBERS_MAX]; /* by place */

    uint32_t point_count, points[LIGHT_MEMBERS_MAX]; /* at which the newcomers of a CAN were let in, in that order */
};

/* Only the first `up` members run. NULL: the system refuses the memory. */
struct swarm *swarm_create(const struct protocol *protocol, const char *settings, uint32_t ablations, uint32_t count,
                           uint32_t up, uint64_t seed);
void swarm_destroy(struct swarm *swarm);
#define SWARM_NO_MEMORY "the system refuses the address space for so many members; raise ulimit -v, or use --quick"

void swarm_run(struct swarm *swarm, double periods);
void swarm_set_up(struct swarm *swarm, uint32_t node, bool up);
/* A random node that is up, or one that is down. There must be one. */
uint32_t swarm_draw(struct swarm *swarm, bool up);
/* Runs until the survey finds nothing. Returns NULL, or what it still finds after 100 periods. */
const char *swarm_settle(struct swarm *swarm, overlay_survey *survey, uint32_t *periods);
/* Hands that node LOOKUP, or PUT with some value. */
void swarm_ask(struct swarm *swarm, uint32_t node, uint16_t op, const char *key);

#endif
