/* What the world knows of leases (protocol/consensus/shared/lease.h): which clocks they rely on, and their invariant.
 */
#ifndef LOCKSTEP_HOST_WORLD_WORLD_LEASE_H
#define LOCKSTEP_HOST_WORLD_WORLD_LEASE_H

#include <stdbool.h>
#include <stdint.h>

struct plan_item;
struct process;
struct world;

/* The drift, in parts of 10^9, that the group's leases allow each clock; 0 if it has no leases and trusts no clock. */
int64_t leases_drift_ppb_max(const struct world *world);

/* Does this item make a clock worse than the group's leases allow? */
bool leases_forbid(const struct world *world, const struct plan_item *item);

/* LEASE-1, after a step of that member: NULL, or the sentence that it is broken. It is not checked once a clock has
 * been worse than allowed, so that such a run goes on until a client sees the harm. */
const char *leases_check(const struct process *process, uint32_t group);

#endif
