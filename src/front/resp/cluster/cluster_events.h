/* Which keyspace notifications a connection gets. Clients of Redis Cluster subscribe at every master, so in cluster
 * mode a node sends only those of the keys that it reports (cluster_share.c, cluster_spare.c). */
#ifndef LOCKSTEP_FRONT_CLUSTER_CLUSTER_EVENTS_H
#define LOCKSTEP_FRONT_CLUSTER_CLUSTER_EVENTS_H

#include "front/resp/core/connection.h"

/* Is that message a keyspace notification which the subscriber gets from another master? */
bool cluster_leaves_event(const struct connection *subscriber, struct span channel, struct span message);

#endif
