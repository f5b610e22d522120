/* One story of whole nodes (story.h), and every way to deviate from it a few times (cf. Emmi, Qadeer and Rakamaric,
 * "Delay-bounded scheduling", 2011).
 *
 * In the calm world a run is a function of what is done to it. So the moments of a run (world_moments.h) can be
 * counted, and a deviation is a kind and such a number. Each later one is placed in the run that the earlier ones lead
 * to, so recovery is explored too. No state is kept: each run begins from nothing. */
#ifndef LOCKSTEP_LAB_SEARCH_DEVIATIONS_H
#define LOCKSTEP_LAB_SEARCH_DEVIATIONS_H

#include "lab/search/campaign.h"
#include "lab/search/story.h"

enum { DEVIATIONS_MAX = 4, DEVIATION_TEXT_SIZE = 160 };

enum deviation_kind {
    DEVIATION_LOSE,
    DEVIATION_OMIT,
    DEVIATION_HOLD,
    DEVIATION_CRASH, /* from here on of nodes */
    DEVIATION_CUT,
    DEVIATION_POWER,
    DEVIATION_AMNESIA, /* from here on of one node in a run, which is what the group masks */
    DEVIATION_DEATH,
    DEVIATION_KINDS,
};
extern const char *const deviation_names[DEVIATION_KINDS];

struct deviations_bounds {
    const struct plot *plot;
    const struct protocol *protocol;
    char settings[SETTINGS_SIZE]; /* of the protocol */
    uint32_t count;               /* in one run, at most */
    uint32_t kinds;               /* bits */
    uint32_t reach;               /* each is within so many moments of the one before; 0: anywhere behind it */
    bool at_stop;                 /* the first comes when the new node is filled, and nobody knows the successor yet */
    uint32_t rule;                /* of the plot, that is broken; 0: none */
    uint32_t ablations;
    const char *rules_off[RULES_OFF_MAX + 1];
};

struct deviation {
    enum deviation_kind kind;
    uint32_t moment;
    char text[DEVIATION_TEXT_SIZE]; /* what it did, and when */
};

struct deviations_result {
    uint32_t moments;                  /* of the run without any */
    uint64_t runs[DEVIATIONS_MAX + 1]; /* by their number of deviations */
    uint64_t undecided;                /* histories that were too much work to judge */
    struct world_result world;         /* of the last run, and if that is a violation, */
    struct deviation path[DEVIATIONS_MAX];
    uint32_t length; /* as few as lead to one */
};

/* Members of the smallest group that masks a failure; 0: no plot suits this protocol. */
uint32_t deviations_members(const struct protocol *protocol);
/* Do the settings suit the protocol? False: why not. */
bool deviations_fit(const struct deviations_bounds *bounds, char *why, size_t why_size);
/* Up to the first violation. False: no memory. */
bool deviations_explore(const struct deviations_bounds *bounds, struct deviations_result *out);
/* Its last run once more. */
bool deviations_replay(const struct deviations_bounds *bounds, struct deviations_result *result,
                       const struct world_tracer *tracer);

#endif
