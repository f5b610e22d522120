/* Lets an update of the node itself overtake the updates that already wait in its lane. A session executes requests in
 * the order of their numbers, so the others are renumbered. That is possible only while no member knows their numbers.
 *
 * The caller closes the open bundle, commits one update, and calls lane_overtake. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_OVERTAKE_H
#define LOCKSTEP_NODE_KERNEL_NODE_OVERTAKE_H

#include "node/kernel/node_internal.h"

/* True if requests wait in the lane, and none of them has been with the member. */
bool lane_can_be_overtaken(struct lane *lane);
/* Moves the updates of the open bundle in front of all others. */
void lane_overtake(struct member *member, struct lane *lane);

#endif
