/* Where the loop's time goes, by step of a write's way: for LOCKSTEP STATUS, from which bench/where makes its table.
 *
 * All of the loop's time belongs to one step or another. The processor's time takes a system call to read, so it is
 * read in one pass of STOPWATCH_SAMPLED and counted that many times: an estimate, for thousands of passes. What a step
 * took beyond it, it has waited: for input, for the disk, or for a processor. All zeros is a watch that has not begun.
 */
#ifndef LOCKSTEP_HOST_REAL_STOPWATCH_H
#define LOCKSTEP_HOST_REAL_STOPWATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"

enum { STOPWATCH_SAMPLED = 16 };

enum way_step {
    WAY_POLL,    /* looking for input without sleeping */
    WAY_RECEIVE, /* sleeping, reading sockets, parsing commands */
    WAY_TURN,    /* ordering and executing them */
    WAY_SEND,    /* to other nodes */
    WAY_ANSWER,  /* to clients */
    WAY_WRITE,   /* the log: on the loop, or handing it to the thread */
    WAY_STEPS
};

struct stopwatch {
    uint64_t passes;
    bool sampled; /* this pass is */
    int64_t lap_ns, lap_cpu_ns;
    int64_t took_ns[WAY_STEPS], cpu_ns[WAY_STEPS];
};

/* The time since the last call was that step's. */
void stopwatch_lap(struct stopwatch *watch, enum way_step step);
/* A pass of the loop begins. */
void stopwatch_pass(struct stopwatch *watch);
/* Members of a JSON object: the passes, the processor's time of all threads, and both times of each step. */
void stopwatch_print(const struct stopwatch *watch, struct buffer *out);

#endif
