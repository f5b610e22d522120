/* Commands of Redis, Valkey and their usual modules that lockstep leaves out.
 *
 * They are not in the table of commands, because clients ask COMMAND INFO whether a server has a module. For the same
 * reason their error begins like that of any unknown command, and only then gives the reason. */
#ifndef LOCKSTEP_FRONT_FRONT_ABSENT_H
#define LOCKSTEP_FRONT_FRONT_ABSENT_H

#include "base/bytes.h"

/* Why there is no command of that name, in any case; NULL if it is none of those that are left out. */
const char *front_absent_reason(struct span name);

/* True when the name, without its "@", is that of an ACL category which has only such commands. */
bool front_absent_category(struct span name);

#endif
