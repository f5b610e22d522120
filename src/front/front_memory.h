/* Whose memory counts for a command. A node enforces its own maxmemory for the groups that it hosts. For a shard that
 * it does not host, the memory of the node that serves it counts instead. */
#ifndef LOCKSTEP_FRONT_FRONT_MEMORY_H
#define LOCKSTEP_FRONT_FRONT_MEMORY_H

#include "front/front_internal.h"

/* Sets front.memory_flags for that command. It is refused if any of its groups is full, and evicts if all do. */
void front_choose_memory(const struct front_call *call);
/* The flags (enum kv_flag) of a command for that group. */
uint16_t front_memory_flags(const struct front *front, uint32_t group);

#endif
