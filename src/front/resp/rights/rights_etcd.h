/* What etcd's `auth enable` closes at the Redis port, which goes on serving Redis' keys.
 *
 * Some commands give out etcd's keys, destroy them, or let their caller give itself the right to. These then need a
 * client that has given a password, beside the usual permission. Dropping the keys needs etcd's role `root`. While
 * "default" needs no password, a user with that role may also do all that "default" may, so that somebody can. */
#ifndef LOCKSTEP_FRONT_RESP_RIGHTS_RIGHTS_ETCD_H
#define LOCKSTEP_FRONT_RESP_RIGHTS_RIGHTS_ETCD_H

#include "front/resp/core/front_internal.h"

/* False: no such command is closed, whatever its arguments. */
bool rights_etcd_may_close(const struct command_spec *spec);
/* NULL, or the error for a request that is closed to this connection. */
const char *rights_etcd_refusal(const struct connection *connection, const struct user_request *request);

#endif
