/* Whether the survivors' copies of several groups make one whole state, if each group goes on from its own end.
 *
 * They do if all of them end at the same restore point. Otherwise a copy may lack what the others have built on, unless
 * the directories include a member of each of its group's majorities, and so have all that it has committed. */
#ifndef LOCKSTEP_CLI_BACKUP_WHOLENESS_H
#define LOCKSTEP_CLI_BACKUP_WHOLENESS_H

#include "tools/rebuild/sources/copies.h"

/* For the copies that were taken, once their histories have been noted. Says what may be torn, and then returns false.
 * A group without a copy has been given up by name, so what it lacks does not count. */
bool wholeness_check(const struct copies *copies, struct histories *histories, struct directory *directory);

#endif
