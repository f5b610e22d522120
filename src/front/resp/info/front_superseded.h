/* For the host of a node whose cluster is superseded, because a standby site was promoted. */
#ifndef LOCKSTEP_FRONT_FRONT_SUPERSEDED_H
#define LOCKSTEP_FRONT_FRONT_SUPERSEDED_H

struct front;

/* From now on each command gets an error, unless it only concerns this node or its connection. Connections that
 * subscribe, or wait for a command whose outcome is open, are closed. */
void front_supersede(struct front *front);

#endif
