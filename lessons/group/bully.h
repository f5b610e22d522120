/* The bully election (Garcia-Molina, "Elections in a distributed computing system", IEEE ToC 1982), for the group of
 * hierarchy.h.
 *
 * A member sends ELECTION to all higher ones that it does not suspect. Each says ANSWER and holds its own. Who gets no
 * answer within an election timeout, or has nobody to ask, has won, and says COORDINATOR to all. Who got one waits
 * twice as long for that, and then begins again.
 *
 * Cost among n members whose coordinator has crashed: n - 2 messages when the highest of the rest notices first, and
 * n² - n - 1 when the lowest alone does.
 *
 * The paper's winner halts the others before it takes over, which with bounded delays and no partitions makes it the
 * only one. Here nothing is assumed of the network, and epochs take the place of that step. */
#ifndef LOCKSTEP_PROTOCOL_GROUP_BULLY_H
#define LOCKSTEP_PROTOCOL_GROUP_BULLY_H

#include "lessons/group/hierarchy.h"

enum { BULLY_ELECTION = HIERARCHY_MESSAGES, BULLY_ANSWER, BULLY_MESSAGES };

extern const struct protocol bully_protocol;

#endif
