/* Connections that are told what they have not asked for: subscribers, monitors, and clients with caches.
 *
 *     listener.c           who is on which audience; pushes, their place among the answers and their limit
 *     listen_notice.c      the notices of a delivery (contract/notice.h), to the three below
 *     listen_subscribe.c   subscriptions and messages
 *     listen_order.c       no PUBLISH overtakes a SUBSCRIBE that had arrived before it
 *     listen_flow.c        a new listener waits until the shards at other nodes send their notices
 *     listen_invalidate.c  tracked keys and their invalidations; listen_tracking.c has the commands
 *     listen_monitor.c     MONITOR
 *
 * Pushes are written while a command is delivered, and so before every answer that shows its effect. Only the asker's
 * own stand behind its answer, which may hold what they invalidate. A connection stays on its audiences until it is
 * freed, so a push that breaks it disturbs no walk. */
#ifndef LOCKSTEP_FRONT_LISTENING_H
#define LOCKSTEP_FRONT_LISTENING_H

#include "front/resp/core/connection.h"
#include "front/resp/listen/audience.h"

struct command_spec;
struct front_call;

/* Before these stand the kinds of topics. */
enum audience_kind {
    AUDIENCE_PREFIXES = TOPIC_KINDS,
    /* Under the empty name: */
    AUDIENCE_SUBSCRIBERS, /* with those whose first subscription is on its way */
    AUDIENCE_TRACKERS,
    AUDIENCE_MONITORS,
    AUDIENCE_CARRIED,                     /* those before it are handed over to the next process */
    AUDIENCE_WATCHERS = AUDIENCE_CARRIED, /* of views, under the names of groups (topics/topic_watch.c) */
    AUDIENCE_NEXT_MONITORS,               /* under the empty name: their MONITOR waits (listen_flow.c) */
    AUDIENCE_KINDS,
};

/* In the order in which CLIENT TRACKINGINFO names them. */
enum tracking_flag {
    TRACKING_ON = 1 << 0,
    TRACKING_BCAST = 1 << 1,
    TRACKING_OPTIN = 1 << 2,
    TRACKING_OPTOUT = 1 << 3,
    TRACKING_CACHING = 1 << 4, /* CLIENT CACHING makes an exception of the next command */
    TRACKING_NOLOOP = 1 << 5,
    TRACKING_BROKEN = 1 << 6, /* the connection that it redirects to was found gone */
};

struct tracking {
    unsigned flags;
    uint64_t stamp;       /* of its tracked keys; those with another are left over, and go when they are met */
    uint64_t redirect_id; /* 0: none */
    uint32_t redirect_place;
};

/* What a new subscription waits for (listen_events.h). */
struct events_client {
    uint64_t round;   /* that covers the subscriptions */
    int64_t received; /* within so many bytes of its input */
    bool waits;
};

/* Of a connection; made when it first joins an audience. */
struct listener {
    struct items names; /* under which it stands: keys are u8 kind of audience, name */
    uint32_t counts[AUDIENCE_KINDS];
    struct tracking tracking;
    struct events_client events;
    uint64_t share_number; /* of the slots with which it began to subscribe (cluster_events.h); 0: none */
    bool changing;         /* its unanswered commands subscribe or unsubscribe */
    bool defers;           /* pushes, until the slot `behind` has left */
    uint32_t behind;
    struct buffer deferred;
    bool lags; /* it is over the soft limit, since then */
    int64_t lags_ns;
};

/* Of what waits to be sent: never more than the first, nor more than the second for longer. 0 bytes: no limit. */
struct push_limit {
    uint64_t hard_bytes, soft_bytes, soft_s;
};
/* The last is for subscribers and monitors. No connection is a replica, so that class is only kept and shown. */
enum { LIMIT_NORMAL, LIMIT_REPLICA, LIMIT_PUBSUB, LIMIT_CLASSES };

struct publish_order {
    bool in_input;          /* some connection has a subscription that it has not handed in yet */
    bool keyspace;          /* false: notifications were off when a connection last stopped or subscribed */
    int64_t setting_due_ns; /* from then on notify-keyspace-events must be read again */
    int64_t round_end_ns;   /* when the publishers of the present round go on at the latest; 0: there is no round */
};

/* Of a front. */
struct listening {
    struct item_pool pool;
    struct audience audiences[AUDIENCE_KINDS];
    struct audience keys; /* that are tracked */
    uint64_t keys_max;    /* tracking-table-max-keys; 0: no limit */
    uint64_t stamps, keys_evicted;
    struct push_limit limits[LIMIT_CLASSES];
    struct publish_order order;
    struct connection *reader; /* while its read is executed on this node's own state */
    int64_t flow_until_ns;     /* new listeners wait for remote shards until then at most; 0: nobody waits */
    struct buffer push;        /* in the making */
};

/* ---- listener.c ---- */

void listening_init(struct front *front);
void listening_free(struct front *front);
/* Tells the node which notices the present listeners need. */
void listening_want_notices(struct front *front);
enum { LISTENING_COLLECT_BYTES = 256 << 10 }; /* of garbage, freed at once */
/* Empty, for the next push. */
struct buffer *listening_push_begin(struct front *front);

static inline uint32_t listener_count(const struct connection *connection, unsigned kind)
{
    return connection->listener != NULL ? connection->listener->counts[kind] : 0;
}

static inline bool listener_subscribes(const struct connection *connection)
{
    return listener_count(connection, TOPIC_CHANNEL) > 0 || listener_count(connection, TOPIC_PATTERN) > 0 ||
           listener_count(connection, TOPIC_SHARD) > 0 || listener_count(connection, AUDIENCE_WATCHERS) > 0;
}

/* It has subscribed to Sentinel's events only, which the group is not told (sentinel/sentinel_events.c). */
static inline bool listener_is_local(const struct connection *connection)
{
    return listener_count(connection, AUDIENCE_SUBSCRIBERS) == 0 &&
           listener_count(connection, TOPIC_CHANNEL) + listener_count(connection, TOPIC_PATTERN) > 0;
}

/* It expects pushes and nothing else, so it is never idle. */
static inline bool listener_only_hears(const struct connection *connection)
{
    return listener_subscribes(connection) || listener_count(connection, AUDIENCE_MONITORS) > 0;
}

/* False: there is no memory, and the connection ends. */
bool listener_join(struct connection *connection, unsigned kind, struct span name);
void listener_leave(struct connection *connection, unsigned kind, struct span name);
void listener_leave_all(struct connection *connection, unsigned kind);
/* Its names of a kind, ascending. */
struct span listener_name(const struct connection *connection, unsigned kind, uint32_t place);
/* It listens to nothing any more. */
void listener_free(struct connection *connection);

/* A RESP3 value; one that a full heap has left incomplete breaks the connection. */
void listener_push(struct connection *connection, struct span value);
/* Pushes wait until the answer of that slot has left, or until they are released. */
void listener_defer(struct connection *connection, uint32_t sequence);
void listener_release(struct connection *connection);
/* An answer has left a connection with a listener. */
void listener_answered(struct connection *connection);

void listener_print_flags(const struct connection *connection, struct buffer *out);
void listening_print_clients(const struct front *front, struct buffer *out);
void listening_print_stats(const struct front *front, struct buffer *out);

/* ---- listen_limit.c ---- */

void listen_limits_print(const struct front *front, struct buffer *out);
/* NULL, or what is wrong with the text. */
const char *listen_limits_set(struct front *front, struct span text, bool commit);
/* Closes a connection that has stayed above the soft limit of the class normal for too long. It is called regularly
 * while that limit is set. */
void listen_limits_check_normal(struct connection *connection);

/* ---- listen_flow.c ---- */

/* A new listener waits until the shards send their notices, or have sent the earlier ones (listen_events.h). */
extern const struct wait_reason for_notices;
/* Before a connection begins to listen, in that audience. True: it has to wait, and `stall` is set. */
bool listen_flow_holds(struct connection *connection, enum audience_kind kind);
void listen_flow_turn(struct front *front);

/* ---- listen_notice.c ---- */

void listen_noticed(void *context, const struct notices *notices, uint32_t origin, uint64_t cookie);
/* While anybody listens: the front is done with a command, or has handed it in. */
void listen_executed(const struct front_call *call, bool handed_in);
/* Would it end or reshape the pushes that the connection's unanswered commands are yet to cause? */
bool listen_would_overtake(const struct front_call *call);
/* After a handover: the commands up to what listeners had heard. They hear nothing of these. */
uint64_t listen_commands_behind(const struct front *front);
/* NULL, or the error that says why it cannot listen. */
const char *listen_refusal(const struct connection *connection);

/* Arguments of a notice. */
static inline struct span notice_argument(const struct command *notice, uint32_t place)
{
    struct span rest = notice->arguments, argument = {0};
    while (argument_next(&rest, &argument) && place-- > 0)
        ;
    return argument;
}

/* ---- listen_subscribe.c ---- */

/* Has its user the right to that channel or pattern? */
bool listener_may_hear(const struct connection *connection, unsigned topic_kind, struct span name);
/* Could a subscription of that kind and name bring messages of a topic? */
bool topic_is_heard_by(const struct front *front, unsigned kind, struct span name);
void listen_subscribed(struct connection *asker, const struct command *notice);
void listen_message(struct front *front, const struct command *notice);
/* In RESP2 pushes look like answers, so a subscriber may say few things. False: `reply` has the error. */
bool listen_allows(const struct front_call *call, struct buffer *reply);

/* ---- listen_order.c ---- */

/* May that command, which may be NULL, be handed in behind the connection's unanswered ones, which subscribe? */
bool listen_may_follow(struct connection *connection, const struct command_spec *spec);
/* A command would publish before the earlier subscriptions of others. */
extern const struct wait_reason for_subscribers;
/* The command subscribes or unsubscribes, now or once it can. */
void listen_order_expect(const struct front_call *call);
/* Its input waits, and may hold a subscription for which publishers must wait too. */
void listen_order_note_stalled(struct connection *connection);
/* Can a write, or else a read, cause a keyspace notification? Ask only while `order.keyspace` is set. */
bool listen_order_notifies(struct front *front, bool writes);
/* Before a command that may publish, or counts subscribers. True: it has to wait, and `stall` is set. */
bool listen_order_holds(struct connection *connection, bool through_default_log);
void listen_order_turn(struct front *front);

/* ---- listen_invalidate.c. `writer` is the connection that changed the key, or NULL. ---- */

static inline struct tracking listener_tracking(const struct connection *connection)
{
    return connection->listener != NULL ? connection->listener->tracking : (struct tracking){0};
}

/* Are the keys that its present command reads to be tracked? */
static inline bool listener_caches(const struct connection *connection)
{
    unsigned flags = listener_tracking(connection).flags;
    return (flags & (TRACKING_ON | TRACKING_BCAST)) == TRACKING_ON &&
           ((flags & TRACKING_OPTIN) != 0) == ((flags & TRACKING_CACHING) != 0);
}

/* As CLIENT GETREDIR tells it. */
static inline int64_t listener_redirect(const struct connection *connection)
{
    struct tracking tracking = listener_tracking(connection);
    return tracking.flags == 0 ? -1 : (int64_t)tracking.redirect_id;
}

void listen_track(struct connection *asker, struct span key);
void listen_invalidate(struct front *front, struct span key, const struct connection *writer);
void listen_invalidate_all(struct front *front);
/* Nobody knows what the answer that this slot is about to get has read, or changed. */
void listen_unnoticed(struct connection *asker, uint32_t sequence);
/* Nobody will tell when the last answer, which it was just given, goes stale. */
void listen_outdated(struct connection *asker);
/* The keys of notices of those kinds (a bit each), in one push for each prefix. */
void listen_broadcast(struct front *front, struct span notices, unsigned kinds, const struct connection *writer);
bool listen_keys_over(const struct front *front);
/* Invalidates a bounded number of the keys that are over the limit. */
void listen_keys_trim(struct front *front);

/* ---- listen_monitor.c ---- */

void listen_show_own(const struct front_call *call);
void listen_show_delivered(struct front *front, struct span notices, const struct connection *asker, uint32_t origin);
/* A command or an EXEC has ended that ran as a transaction over several shards. They see only its pieces and attempts,
 * whose notices this node leaves out. A script that the front drives is shown when it begins, before its calls. */
void listen_show_spanning(const struct connection *asker, struct span encoded, bool executed);

#endif
