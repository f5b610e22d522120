/* The number of replicas that a node announces. Clients pass it to WAIT, so every write must be able to reach it. */
#ifndef LOCKSTEP_FRONT_INFO_FRONT_COPIES_H
#define LOCKSTEP_FRONT_INFO_FRONT_COPIES_H

#include "front/resp/core/front_internal.h"

/* Returns `replicas`, or the number of a shard's other connected members if that is lower for some shard. */
uint32_t front_within_copies(const struct front *front, uint32_t replicas);

#endif
