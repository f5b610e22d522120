/* Which keyspace notifications a connection gets. Clients of Redis Cluster subscribe at every master, so in cluster
 * mode a node sends only those of the keys that it reports (cluster_share.c, cluster_spare.c).
 *
 * The nodes learn at different times that the masters have changed, so an event could come twice or not at all. Hence a
 * subscriber is closed at the first event after its node's share of the slots has changed. */
#ifndef LOCKSTEP_FRONT_CLUSTER_CLUSTER_EVENTS_H
#define LOCKSTEP_FRONT_CLUSTER_CLUSTER_EVENTS_H

#include "front/resp/core/connection.h"

/* The connection is about to get its first subscription. */
void cluster_note_subscriber(struct connection *subscriber);
/* Is that message a keyspace notification which the subscriber gets from another master? This may break it. */
bool cluster_leaves_event(struct connection *subscriber, struct span channel, struct span message);

#endif
