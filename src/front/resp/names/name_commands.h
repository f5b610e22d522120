/* NAME.PUT, NAME.RENEW, NAME.DEL and NAME.LIST: the keys of the name service from which DNS answers, over RESP. So a
 * cluster needs no port for etcd in order to serve names.
 *
 * These keys are not in the keyspace, so the command table names none, and no client routes by them. The commands check
 * the user's rights to keys themselves. */
#ifndef LOCKSTEP_FRONT_NAMES_NAME_COMMANDS_H
#define LOCKSTEP_FRONT_NAMES_NAME_COMMANDS_H

#include "front/resp/core/front_internal.h"

front_control front_name;

#endif
