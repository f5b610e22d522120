/* What a host may ask about the users, after front_users_begin or front_users_check. */
#ifndef LOCKSTEP_FRONT_FRONT_USERS_H
#define LOCKSTEP_FRONT_FRONT_USERS_H

#include "front/resp/core/front.h"

/* Has the aclfile or the configuration named any user? */
bool front_users_are_named(const struct front *front);
/* Has the next turn give the host its copy of the users again (front_users_host.keep), if there are any. */
void front_users_keep_again(struct front *front);

#endif
