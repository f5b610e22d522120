/* Whose memory counts for a command. A node enforces its own maxmemory for the groups that it hosts. For a shard that
 * it does not host, the memory of the node that serves it counts instead. */
#ifndef LOCKSTEP_FRONT_FRONT_MEMORY_H
#define LOCKSTEP_FRONT_FRONT_MEMORY_H

#include "front/resp/core/front_internal.h"

/* Sets front.memory_flags for that command. It is refused if any of its groups is full, and evicts if all do. */
void front_choose_memory(const struct front_call *call);
/* The flags (enum kv_flag) of a command for that group. */
uint16_t front_memory_flags(const struct front *front, uint32_t group);

/* Do these whole commands only remove data? A full node takes a new token of ONCE for those. */
bool front_only_remove(struct span commands);

/* For a command that was deferred, and goes to that group again: brings its flags up to date. False: the group is full
 * now, so it must be refused with FRONT_ERROR_MAXMEMORY. */
bool front_renew_memory_flags(const struct connection *connection, uint32_t group, uint8_t *bytes, size_t size);

#define FRONT_ERROR_MAXMEMORY "OOM command not allowed when used memory > 'maxmemory'."

#endif
