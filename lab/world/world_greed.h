/* Commands that take much memory or time, on machines that have little of both.
 *
 * In a *greedy* run each process has a small memory, and one whose services' heaps pass it violates MEMORY, where a
 * real system would kill it. The steps of commands (service/kv/limits/kv_meter.h) take virtual time, and each counts
 * many times, so that an endless script costs the simulator little. */
#ifndef LOCKSTEP_HOST_WORLD_WORLD_GREED_H
#define LOCKSTEP_HOST_WORLD_WORLD_GREED_H

#include "lab/world/world_state.h"

enum { GREED_MEMORY_BYTES = 4 << 20, GREED_WORK_FACTOR = 200, GREED_STEP_NS = 4 };

/* Where the options ask for it, and in a third of the drawn runs with commands of all families. */
bool greed_is_drawn(const struct world *world);
/* Gives a process its small machine, if the run is greedy. */
void greed_equip(struct process *process);
/* After a turn of its node: lets the work take its time, and judges. */
void greed_turned(struct process *process);
/* Has a client ask for too much. */
void greed_ask(struct world *world, struct client *client, uint32_t node);
/* The part of that which needs much memory, but neither scripts nor transactions. */
void greed_ask_for_memory(struct world *world, struct client *client, uint32_t node);

#endif
