/* Routes (docs/using/routes.md): a message broker as an application-level gateway.
 *
 * A leader, normally that of `default`, runs them as a client of its own front. So they get shards, transactions,
 * functions and waiting as any client does, and add nothing to what safety rests on: while two nodes both believe that
 * they lead, the receipts of queues keep them from moving a message twice.
 *
 *     routes.c        starting and ending the routes that run here
 *     route_change.c  ROUTE.SET and ROUTE.DEL wait for the MQTT broker
 *     route_place.c   at which node a route runs
 *     route_line.c    a connection that has no socket
 *     route_pump.c    from a queue to the target: take, convert, then put and acknowledge in one transaction
 *     route_ends.c    what differs between the kinds of source and target
 *     route_channel.c a channel as a source
 *     route_mqtt.c    the link to the MQTT broker, and MQTT as a source
 *     route_outbox.c  MQTT as a target
 *     route_drain.c   what routes may still write when the data is over maxmemory
 *     route_trouble.c what a node's status says of routes that stand still
 *
 * BK-1: a message leaves its queue only with the transaction that puts it, or because its function has returned nil.
 * Anything else ends in another attempt or among the dead letters, with the cause. */
#ifndef LOCKSTEP_FRONT_ROUTES_H
#define LOCKSTEP_FRONT_ROUTES_H

#include "front/resp/core/front_internal.h"

/* front_part.route */
front_control routes_take_change;
/* At the end of the front's turn. */
void routes_turn(struct front *front);
int64_t routes_next_ns(const struct front *front);
/* Is this a route's connection whose present transaction may write although the data is over maxmemory? */
bool routes_drain(const struct connection *connection);
/* What a command of a route's connection has beside front_flags. */
uint16_t routes_flags(const struct front_call *call);
/* Appends a member to the JSON object of LOCKSTEP STATUS, behind a comma, if there are routes. */
void routes_print_status(const struct front *front, struct buffer *out);
/* When the front goes, and has freed all connections. */
void routes_free(struct front *front);

#endif
