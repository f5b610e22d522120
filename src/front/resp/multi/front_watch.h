/* WATCH, for those who send an EXEC again after its connection has forgotten the owners of the watched keys. */
#ifndef LOCKSTEP_FRONT_WATCH_H
#define LOCKSTEP_FRONT_WATCH_H

#include "front/resp/core/front_internal.h"

/* The encoded command was meant for that group. If the group has been dropped, and the command is an EXEC that watches
 * keys, it is changed so that it answers null. */
void front_watch_check_group(const struct front *front, uint32_t group, uint8_t *encoded, size_t size);

#endif
