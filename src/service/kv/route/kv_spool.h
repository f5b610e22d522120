/* The *spool* holds the messages of a channel until its routes have them in their inboxes. From LEVEL_CHANNEL_ROUTES
 * on.
 *
 * The command that publishes a message in `default` also adds it here, once for each route from that channel. So it is
 * as durable as a write, whichever node runs the route and whenever that changes. One own row:
 *
 *     (empty)                                 u64 the last serial
 *     u16 size, name of a route, u64 serial   the message
 *
 * Serials rise, also from one route of a name to the next, and a route puts each message into its inbox with its
 * serial. They are at least the time in microseconds, for a state that was taken back while the inbox was not. */
#ifndef LOCKSTEP_SERVICE_KV_SPOOL_H
#define LOCKSTEP_SERVICE_KV_SPOOL_H

#include "service/kv/call/kv_call.h"

/* The serials of messages from MQTT are higher. */
#define SPOOL_SERIAL_LIMIT (UINT64_C(1) << 52)

/* Before a message is published to a channel. False after an answered error, which undoes a script or transaction. */
bool kv_spool_admits(struct kv_call *call, struct span channel, struct span message);
/* Adds the message to the spool if a route needs it, and tells the node's subscribers. In a step of a transaction it
 * only makes the notice, and is called again at the commit. The notice of a spooled message has a third argument. */
void kv_spool_publish(struct kv *kv, enum topic_kind kind, struct span channel, struct span message);

/* Only `default` has the routes and the topics, so a script that publishes to one must not stay in another group. A
 * front names the routes' channels among the script's borders (directory_borders.h), each as a border that has no
 * prefix and the channel's CRC for its group. A 0 there stands for all channels, if there are topics or if `kv` is
 * NULL. This appends them, and returns how many bytes that are. */
enum { SPOOL_BORDERS_SIZE_MAX = 64 * 5 };
size_t kv_spool_borders(struct kv *kv, uint8_t out[SPOOL_BORDERS_SIZE_MAX]);
/* Is that a PUBLISH which may be for one of them? */
bool kv_spool_is_needed(const struct kv *kv, struct span borders, const struct command *command);

struct spooled {
    uint64_t serial;
    struct span message; /* valid until the service's next step */
};
/* The route's first message with a higher serial. False: there is none. */
bool kv_spool_after(const struct kv *kv, struct span route, uint64_t serial, struct spooled *out);
/* Removes the route's messages up to that serial. OP_ROUTE_SPOOLED does so too; its arguments are the name and a u64.
 */
void kv_spool_remove(struct kv *kv, struct span route, uint64_t serial);

#endif
