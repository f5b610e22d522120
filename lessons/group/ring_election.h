/* Election on a ring (Chang and Roberts, "An improved algorithm for decentralized extrema-finding in circular
 * configurations of processes", CACM 1979), for the group of hierarchy.h.
 *
 * Members stand in a ring, in ascending order. ELECTION carries a candidate round it. A member passes a higher one on;
 * for a lower one it sends itself, unless it takes part already. Who gets itself back has won, and sends ELECTED round.
 * ELECTION also gathers the highest epoch, so the winner's is above all on the ring.
 *
 * Cost among n members that are up, when one begins: 2n messages if it is the highest, 3n - 1 if it is the lowest.
 *
 * The paper has no failures. Here the suspected are passed over, but for the one that a message is about, so that none
 * circles for ever; and who waits for two election timeouts begins again. */
#ifndef LOCKSTEP_PROTOCOL_GROUP_RING_ELECTION_H
#define LOCKSTEP_PROTOCOL_GROUP_RING_ELECTION_H

#include "lessons/group/hierarchy.h"

enum { RING_ELECTION = HIERARCHY_MESSAGES, RING_ELECTED, RING_MESSAGES };

extern const struct protocol ring_election_protocol;

#endif
