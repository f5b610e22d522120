/* What the monotonic clock of each node has shown in this run, for judges of promises that are measured on that clock.
 *
 * The world sets a mark (world.h) whenever a clock changes its rate, stops or resumes. The log keeps what the clock
 * showed at those marks, and the clock has run evenly between them. */
#ifndef LOCKSTEP_HOST_WORLD_SITES_CLOCK_LOG_H
#define LOCKSTEP_HOST_WORLD_SITES_CLOCK_LOG_H

#include "lab/world/world_state.h"

/* The clock of the node at `place` showed `shown_ns` at the world's time `at_ns`. */
struct clock_reading {
    uint32_t place;
    int64_t at_ns, shown_ns;
};

/* Before each run. Earlier readings are of no use then. */
void clock_log_clear(void);
/* At each of the world's marks. */
void clock_log_mark(const struct world *world, uint32_t place, enum world_mark mark);
/* Of a node that is up. */
struct clock_reading clock_log_read(const struct process *process);
/* The world's time at which that clock first showed `span_ns` less, or a few nanoseconds earlier. If the node had not
 * started by then, it is the node's start, but at least `span_ns` before the reading. */
int64_t clock_log_before_ns(struct clock_reading reading, int64_t span_ns);

#endif
