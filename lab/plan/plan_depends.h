/* The availability of components that depend on others.
 *
 * A component works if it has not failed by itself, and enough of those that it needs work. Components fail by
 * themselves independently. What several of them need, such as a power supply, makes them fail together, so their
 * availabilities cannot simply be multiplied. The result is exact: it sums over all states of the shared components. */
#ifndef LOCKSTEP_LAB_PLAN_PLAN_DEPENDS_H
#define LOCKSTEP_LAB_PLAN_PLAN_DEPENDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { PLAN_COMPONENTS_MAX = 64, PLAN_SHARED_MAX = 16, PLAN_COMPONENT_NAME_SIZE = 32 };

struct plan_component {
    char name[PLAN_COMPONENT_NAME_SIZE];
    bool described;   /* it has its line */
    double down_own;  /* the share of time in which it has failed by itself */
    uint64_t needs;   /* a bit for each component */
    uint32_t enough;  /* of those */
    double down;      /* the result: by itself, or for lack of others */
    bool is_critical; /* the result: its failure alone stops the first component */
};

/* All zeros is an empty one. */
struct plan_system {
    struct plan_component components[PLAN_COMPONENTS_MAX];
    uint32_t count;
};

/* Adds a line, which it changes: `NAME [99.9% | MTTF MTTR] [needs [K of] NAME...]`. A # begins a comment.
 * Both return false with a sentence in `why`. */
bool plan_system_read(struct plan_system *system, char *line, char *why, size_t why_size);
bool plan_system_solve(struct plan_system *system, char *why, size_t why_size);

#endif
