/* Holding a command back until its cold values have been fetched, for parts that submit commands by themselves. */
#ifndef LOCKSTEP_FRONT_RESP_COLD_COLD_FRONT_H
#define LOCKSTEP_FRONT_RESP_COLD_COLD_FRONT_H

#include "front/resp/core/front_internal.h"

/* `commands` are encoded, one behind the other. True: the connection has stalled for their values. Otherwise
 * `refusal` is NULL, or the error if one of them is damaged. */
bool cold_holds(struct connection *connection, uint32_t group, struct span commands, const char **refusal);

#endif
