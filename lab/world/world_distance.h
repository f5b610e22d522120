/* Clusters whose nodes are far apart. Distance is no fault, so it stays when the world heals. */
#ifndef LOCKSTEP_HOST_WORLD_DISTANCE_H
#define LOCKSTEP_HOST_WORLD_DISTANCE_H

#include "lab/world/world_state.h"

/* Draws the layout: one node is far from the others, or there are two sites, or each node has its own. The world's
 * tuning gets the default timeouts. Clients are near the node that they ask. */
void distance_spread(struct world *world, struct random *random);

/* Enlarges the messages until a leader may send a member `bytes_min` in a round trip. */
void distance_widen(struct tuning *tuning, uint64_t bytes_min);

#endif
