/* What the real host of a station offers beyond include/lockstep_group.h. */
#ifndef LOCKSTEP_HOST_REAL_GROUP_STATION_HOST_H
#define LOCKSTEP_HOST_REAL_GROUP_STATION_HOST_H

#include "lockstep_group.h"

/* In the child of a fork: frees this process's copy of the station and closes its sockets and files, without a word to
 * the other stations and without disturbing the parent, whose station goes on. */
void station_abandon(struct lockstep_station *station);

/* Makes the station of this host work soon. Any thread may call it, without the lock. */
void station_host_rouse(void *host);

#endif
