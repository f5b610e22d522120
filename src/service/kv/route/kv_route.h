/* The routes of a cluster (docs/using/routes.md), in the state of its group `default`. Only the rules are here;
 * front/resp/routes/ moves the messages. One own row:
 *
 *     routes   name; u8 database, u8 kind of the source, u8 kind of the target, then as arguments the source, the
 *              target and the function, which may be empty; from LEVEL_ROUTE_RESULTS on perhaps also the digits of
 *              MAXLEN */
#ifndef LOCKSTEP_SERVICE_KV_ROUTE_H
#define LOCKSTEP_SERVICE_KV_ROUTE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "service/kv/kv.h"

struct items;
struct kv;
struct kv_call;

enum { ROUTES_MAX = 64, ROUTE_WORD_SIZE_MAX = 256 };

/* The numbers are stored. */
enum route_kind { ROUTE_QUEUE, ROUTE_CHANNEL, ROUTE_STREAM, ROUTE_MQTT, ROUTE_KIND_COUNT };

/* A source that is no queue is fed into the queue with this prefix and the route's name. */
#define ROUTE_INBOX_PREFIX "route:"
/* What goes to MQTT passes through the stream with this one. */
#define ROUTE_OUTBOX_PREFIX "route-out:"

struct route_end {
    enum route_kind kind;
    struct span name;
};

struct route {
    struct span name, record; /* all other fields are read from the record */
    uint32_t db;
    struct route_end source, target;
    struct span function;
    struct span length_max; /* of a target stream, in digits; empty: it has no bound */
};

/* Its target is a filter of MQTT, within which its function chooses each message's topic. */
bool route_chooses_topic(const struct route *route);
enum { ROUTE_TOPIC_SIZE_MAX = 1024 };
bool route_may_choose(const struct route *route, struct span topic);

/* Its spans lie in those two. */
struct route route_of(struct span name, struct span record);

/* The most that the fields of an outbox's entry take in a command. That is more than MQTT takes, and so little that any
 * node can read the entry and make a dead letter of it. */
enum { ROUTE_OUTBOX_ENTRY_BYTES_MAX = 5 << 20 };
/* Why the stream `key` must not get an entry with those fields, or NULL. */
const char *kv_route_entry_error(const struct kv *kv, struct span key, struct span fields);
/* The same for all entries of a stream that is to get that name. */
const char *kv_route_stream_error(const struct kv *kv, struct span key, const struct items *stream);

/* A flag of QUEUE.PUT and ROUTE.APPEND, from LEVEL_ROUTE_RESULTS on, which no client can set: the same transaction
 * removes the message from elsewhere, so this command may pass the bound of its group's memory a little. */
enum { KV_FLAG_MOVES = KV_FLAG_BORDERS };

/* It changes whenever the routes do, and is 0 while there are none. NULL is a state without routes. */
uint64_t kv_routes_version(const struct kv *kv);
/* In the order of their names; false behind the last. Valid until the service's next step. */
bool kv_route_at(const struct kv *kv, uint64_t rank, struct route *out);
/* The highest SERIAL below `limit` that the inbox of any route has taken, also of a deleted one. */
uint64_t kv_routes_last_serial(const struct kv *kv, uint64_t limit);

#endif
