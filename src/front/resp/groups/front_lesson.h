/* GROUP.ASK for a lesson: the commands that a service declares for itself (contract/service.h) reach its group by name,
 * in the same words that the simulator's clients and scenarios use. */
#ifndef LOCKSTEP_FRONT_FRONT_LESSON_H
#define LOCKSTEP_FRONT_FRONT_LESSON_H

#include "front/resp/core/front_internal.h"
#include "service/directory/directory.h"

bool lesson_has_commands(const struct directory_group *group);
/* Hands the words behind the group's name to this node's member, and answers what that does. */
enum front_outcome lesson_ask(struct front_call *call, const struct directory_group *group);

#endif
