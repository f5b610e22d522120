/* The broker: the replicated state behind MQTT. It has sessions, subscriptions, queues, retained messages and wills.
 *
 *     broker.h              what a front says to it (steps), and what it says to a front (events)
 *     broker_wire.h         the bytes of commands, answers and pushes
 *     access/broker_link.h  carries steps and events for a front
 *
 * A front has one *link* to the broker for all its connections, which it names by numbers of its own. Its steps execute
 * in order and once, and the events for it arrive in order and once, each after its cause is committed. So a front
 * translates packets into steps and events into packets, and keeps nothing that must survive. When a link ends, as it
 * does when its node dies, all its connections end as if their sockets had broken.
 *
 * A session belongs to at most one pair of link and connection, which is its *epoch*. Steps of any other pair do
 * nothing and get no event. That fences a former connection on any node. The broker numbers the CONNECTs that it
 * accepts, so that one which was held up on its way cannot take the session from a later one.
 *
 * The broker knows neither users' rights nor MQTT's versions. Reasons have the numbers of MQTT 5. */
#ifndef LOCKSTEP_SERVICE_BROKER_BROKER_H
#define LOCKSTEP_SERVICE_BROKER_BROKER_H

#include "contract/service.h"

#define BROKER_SERVICE "broker"
extern const struct service broker_service;

enum {
    BROKER_STEP_BYTES_MAX = 4 << 20, /* of all texts and bytes of one step */
    BROKER_TEXT_BYTES_MAX = 65535,   /* of a topic, a filter, a client identifier or an owner */
    BROKER_LEVELS_MAX = 200,         /* of a filter */
    BROKER_LONG_QUEUE = 1000000,     /* a session with that queue_max drops nothing to leave room for others */
    BROKER_QUEUE_PARTS = 4,          /* a queue with a queue_max is also full at that part of the group's memory */
    BROKER_WINDOW_BYTES = 1 << 20,   /* no further message is sent to a connection that has so much unacknowledged */
    /* Below LEVEL_STEPS, once a SUBSCRIBE has had so many looks at retained messages, its further filters are refused.
     * A message counts as one look, and as one more for each BROKER_LOOK_BYTES that it has. */
    BROKER_RETAINED_LOOKS_MAX = 1000000,
    BROKER_LOOK_BYTES = 64,
};
/* Only the identifiers of routes have this byte, which is no UTF-8. Operators cannot end their sessions. */
enum { BROKER_OWN_CLIENT = 0xff };
#define BROKER_NEVER UINT32_MAX       /* as an expiry interval */
#define BROKER_WHOLE_QUEUE UINT32_MAX /* as a queue_max */

enum broker_reason {
    BROKER_SUCCESS = 0x00, /* for a filter, 0 to 2 are the granted quality of service */
    BROKER_NO_SUBSCRIBERS = 0x10,
    BROKER_NO_SUBSCRIPTION = 0x11,
    BROKER_FAILURE = 0x80, /* this and all above are failures */
    BROKER_PROTOCOL_ERROR = 0x82,
    BROKER_NOT_AUTHORIZED = 0x87,
    BROKER_TAKEN_OVER = 0x8e,
    BROKER_FILTER_INVALID = 0x8f,
    BROKER_TOPIC_INVALID = 0x90,
    BROKER_PACKET_UNKNOWN = 0x92,
    BROKER_QUOTA_EXCEEDED = 0x97, /* the group's memory is full */
    BROKER_BY_OPERATOR = 0x98,
    /* MQTT has no such reasons: */
    BROKER_OWNED = 0xfd,      /* the session is another user's */
    BROKER_OVERTAKEN = 0xfe,  /* the session has had a CONNECT of which the front did not know */
    BROKER_NOT_PASSED = 0xff, /* the front has kept a message from its client */
};

struct broker_message {
    struct span topic, payload;
    struct span properties; /* passed on as they are: those of MQTT 5 without expiry, alias, identifiers, will delay */
    uint32_t expiry_s;      /* counts if `expires`. In an event: what is left of it */
    bool expires;
    bool retain;
    uint8_t qos;
};

/* ---- steps ---- */

/* The comments name the event that answers a step. */
enum broker_step_kind {
    BROKER_CONNECT = 1, /* -> CONNECTED, then what the session has queued. Other steps may follow it at once */
    BROKER_DISCONNECT,  /* -> nothing. Is due for every end of a connection but CLOSED and a CONNECTED that failed */
    BROKER_SUBSCRIBE,   /* -> SUBSCRIBED, then retained messages */
    BROKER_UNSUBSCRIBE, /* -> UNSUBSCRIBED */
    BROKER_PUBLISH,     /* -> nothing, SEND_PUBACK or SEND_PUBREC, by its quality of service */
    BROKER_PUBREL,      /* -> SEND_PUBCOMP */
    BROKER_PUBACK,      /* -> nothing */
    BROKER_PUBREC,      /* -> SEND_PUBREL, unless its reason is a failure */
    BROKER_PUBCOMP,     /* -> nothing */
    BROKER_GO_ON,       /* answers BROKER_WALK_INVITES. -> retained messages, with about `packet` KiB of QoS 0 */
};

struct broker_connect {
    struct span client; /* not empty: the front makes one up for a client that has none */
    /* The user. A session of another owner is never resumed. It is ended if the step `replaces_owner`, and below
     * LEVEL_SESSION_OWNERS. Otherwise it stays as it is, and the step is refused as BROKER_OWNED. */
    struct span owner;
    bool replaces_owner;
    bool clean_start;
    bool has_will;          /* it is the step's `message` */
    bool closes_on_failure; /* the client cannot be told that a PUBLISH has failed, so the answer to that is CLOSED */
    uint16_t receive_max;   /* messages that may be unacknowledged at the client; not 0 */
    uint32_t expiry_s;      /* of the session, from the end of the connection; may be 0 or BROKER_NEVER */
    uint32_t will_delay_s;
    /* Messages that the session may hold; not 0. Newer ones are dropped. With BROKER_WHOLE_QUEUE none is, from
     * LEVEL_WHOLE_QUEUES on: when the group's memory is full, their publishers are refused. */
    uint32_t queue_max;
    /* Unless it is 0: the step is refused as BROKER_OVERTAKEN if the session's last CONNECT has this number or a higher
     * one. A session that has ended counts for another minute. */
    uint64_t first_unknown;
    int64_t arrived_us; /* a wall time before which its front did not have it; 0: not told. It is only kept and told */
    /* From LEVEL_REVOCATION on: the proof of its login (access/proof.h), which is only kept and told. `means` is 0 for
     * none. A session whose last login was by users up to `birth` is of a deleted user, and ends without its will. */
    uint64_t version, means, birth;
};

struct broker_disconnect {
    bool drops_will; /* false for a connection that broke or timed out */
    bool sets_expiry;
    uint32_t expiry_s;
    /* From LEVEL_FLEETS on, if it is the node that ends the connection on purpose: the will waits at least so long, and
     * is dropped if the client connects again meanwhile, even to a clean session. */
    uint32_t grace_s;
};

/* MQTT 5's byte of subscription options. */
enum {
    BROKER_OPTION_QOS = 3,
    BROKER_OPTION_NO_LOCAL = 4,
    BROKER_OPTION_RETAIN_AS_PUBLISHED = 8,
    BROKER_OPTION_RETAINED_IF_NEW = 16,
    BROKER_OPTION_RETAINED_NEVER = 32,
};

struct broker_filter {
    struct span text; /* may begin with $share/NAME/ */
    uint8_t options;
    uint8_t refusal; /* a failure: the front refuses this filter, and the broker only puts that into the answer */
};
/* Makes the list for a step. False: the heap is full. */
bool broker_filter_append(struct buffer *list, const struct broker_filter *filter);

struct broker_step {
    uint8_t kind; /* enum broker_step_kind */
    /* Of PUBACK and PUBREC: the client's. A front that cannot pass a message on, because it is too large or not
     * allowed, says one of the two with BROKER_NOT_PASSED. The message then goes to another member of its share,
     * if it has one. Else, and after any other failure, it counts as dropped.
     * Of PUBLISH: a failure if the front refuses it. It is then only answered, in its turn, with that reason. */
    uint8_t reason;
    uint16_t packet;     /* the packet identifier */
    uint64_t connection; /* never used for another connection of the link */

    struct broker_message message; /* of PUBLISH, or the will */
    struct span filters;           /* of SUBSCRIBE and UNSUBSCRIBE */
    uint32_t identifier;           /* of SUBSCRIBE; 0: none */
    /* Of PUBLISH; 0: none. The session keeps the last one whose message was published, and CONNECTED tells it. So the
     * publisher knows where to go on. The packet identifier is not kept then, and no PUBREL is due. */
    uint64_t bookmark;
    struct broker_connect connect;
    struct broker_disconnect disconnect;
};

/* ---- events ---- */

enum broker_event_kind {
    BROKER_CONNECTED = 1, /* reason, session_present, dropped, last_connect, last_arrived_us, bookmark */
    BROKER_CLOSED,        /* reason: the broker has ended the connection */
    BROKER_SUBSCRIBED,    /* packet, reasons */
    BROKER_UNSUBSCRIBED,  /* packet, reasons */
    BROKER_SEND_PUBLISH,  /* packet, message, duplicate, identifiers. A front may drop one with QoS 0 */
    BROKER_SEND_PUBACK,   /* these four: packet, reason */
    BROKER_SEND_PUBREC,
    BROKER_SEND_PUBREL,
    BROKER_SEND_PUBCOMP,
    BROKER_WALKING, /* reason: an enum broker_walking */
};

/* From LEVEL_STEPS on, a subscription with many retained messages gets them in steps, by a *walk*. What is published
 * meanwhile must reach the client behind them. The broker sees to that for QoS 1 and 2, and the front for QoS 0. */
enum broker_walking {
    BROKER_WALK_BEGUN,   /* the session has walks. It is told again to each new connection */
    BROKER_WALK_INVITES, /* one BROKER_GO_ON is due, as soon as the client has room */
    BROKER_WALK_OVER,    /* the session has no walk any more */
};

/* It may name a connection that the front has ended meanwhile. */
struct broker_event {
    uint8_t kind; /* enum broker_event_kind */
    uint8_t reason;
    uint16_t packet;
    uint64_t connection;
    bool session_present, duplicate;
    bool is_asked_for;             /* from LEVEL_STEPS on: a retained message with QoS 0 that a SUBSCRIBE has brought */
    bool repeats;                  /* its message is that of the SEND_PUBLISH before it, whoever that was for */
    uint64_t dropped;              /* messages that the session has lost since its last CONNECTED */
    uint64_t last_connect;         /* with BROKER_OVERTAKEN: the number of the session's last CONNECT */
    int64_t last_arrived_us;       /* and its `arrived_us` */
    uint64_t bookmark;             /* the session's last, or 0 */
    struct span reasons;           /* a byte for each filter */
    struct span owner;             /* with BROKER_OWNED */
    struct span identifiers;       /* of the subscriptions that match, a u32 (load_u32) for each */
    struct broker_message message; /* with `qos` and `retain` as they are to be sent */
    uint64_t number;               /* of a message with QoS 1 or 2: it rises, and is the same when sent again */
};

/* ---- looking in ---- */

/* Why a message with QoS 1 or 2 has not reached a session that it was meant for. */
enum broker_drop {
    BROKER_DROP_QUEUE_FULL,
    BROKER_DROP_EXPIRED,
    BROKER_DROP_SESSION_ENDED,
    BROKER_DROP_REFUSED,   /* by the client or its front */
    BROKER_DROP_NO_MEMORY, /* a will; any other message is refused instead */
    BROKER_DROP_COUNT
};

/* Of the whole group. All fields are u64. */
struct broker_status {
    uint64_t sessions, connections, subscriptions, retained;
    uint64_t messages; /* that are stored, each once */
    uint64_t queued;   /* places that they have in queues */
    uint64_t bytes;
    uint64_t dropped[BROKER_DROP_COUNT];
    uint64_t last_connect; /* the number of the last CONNECT that was accepted */
};

/* NULL if the invariants of the state hold, else a literal that names one that does not. It reads all of the state. */
const char *broker_check(void *self);
/* Whether a session has subscribed to exactly that filter. It reads all subscriptions. */
bool broker_has_filter(void *self, struct span filter);

#endif
