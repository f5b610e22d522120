/* What must hold of read replicas, once all has healed.
 *
 *     COPY  each replica has the state of the members of just those groups that it follows; where the replicas of a site
 *           share the shards, one of them at least has each
 *     TREE  the voters feed one replica of each site, and the lag of all is short */
#ifndef LOCKSTEP_HOST_WORLD_SITES_COPIES_H
#define LOCKSTEP_HOST_WORLD_SITES_COPIES_H

#include "lab/world/sites/settling.h"

/* Draws one, and wakes it for whatever it is asked next. NULL: no member is up. */
struct process *draw_member(struct world *world, uint32_t group);
/* The nodes from `first_replica` on must be replicas. False: `unsettled` says why not. */
bool all_are_copied(struct world *world, uint32_t first_replica);
/* The same while clients still write. The newest commands are then always on their way to a distant replica, so it may
 * lack those of the last two round trips. */
bool all_keep_up(struct world *world, uint32_t first_replica);

#endif
