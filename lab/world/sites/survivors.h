/* What `lockstep recover` would make of some of a simulated cluster's nodes, if the power failed now. It works on
 * copies of their disks and in its own memory, so the run goes on as it would have. */
#ifndef LOCKSTEP_HOST_WORLD_SITES_SURVIVORS_H
#define LOCKSTEP_HOST_WORLD_SITES_SURVIVORS_H

#include "lab/world/world_state.h"
#include "node/backup/salvage.h"

struct survivors {
    struct heap *heap; /* that all of it lies in */
    struct salvage salvage;
};

/* Opens the nodes at those places, and executes their logs. Like the command, it cannot use one that has never taken
 * part. One that does not open although its disk is sound is a violation (SALVAGE). The nodes must have no mirrors. */
void survivors_open(struct survivors *survivors, struct world *world, place_set places);
void survivors_close(struct survivors *survivors);

#endif
