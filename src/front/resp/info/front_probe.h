/* LOCKSTEP PROBE: tries a linearizable read in each group of this node, for `lockstep doctor` and `lockstep status`.
 *
 * A read in a group that is stuck is answered only after the request timeout, which can be long. So START begins the
 * reads and returns at once, and RESULT lists those that have failed or are still waiting. */
#ifndef LOCKSTEP_FRONT_FRONT_PROBE_H
#define LOCKSTEP_FRONT_FRONT_PROBE_H

#include <stdint.h>

/* The reads that have not succeeded, at most one for each group. The front frees `list`. */
struct probes {
    struct probe *list;
    uint32_t count, capacity;
};

#endif
