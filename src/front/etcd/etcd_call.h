/* Calls: what stands between the methods of etcd's API and the transports that carry them.
 *
 * A *transport* opens a call of a *method*, gives it requests in protobuf's encoding, and closes it. The method sends
 * responses and finishes the call. Neither knows the other, so gRPC, the JSON gateway and methods that call other
 * methods all reach the same code.
 *
 * A transport's `send` and `finish` may run inside the node's turn, where nothing may be handed in. There it may close
 * calls and wake them, but must not give them requests. A call stays valid until the front's next turn at least. */
#ifndef LOCKSTEP_ETCD_ETCD_CALL_H
#define LOCKSTEP_ETCD_ETCD_CALL_H

#include "access/caller.h"
#include "base/list.h"
#include "front/etcd/pb.h"
#include "proto/etcd_api.h"
#include "service/names/names_answer.h"

struct etcd_call;
struct etcd_connection;
struct etcd_front;

enum {
    ETCD_SLACK_BYTES = 512 << 10,       /* a transport need not even read a message that is further over the limit */
    ETCD_STRANGER_BYTES_MAX = 16 << 10, /* nor one of a client that lacks a login */
    ETCD_ROOM_BYTES = 64 << 10,         /* a call that has so much unsent has no room */
};

#define ETCD_COMPACTED "etcdserver: mvcc: required revision has been compacted"

struct etcd_method {
    const char *path; /* "/etcdserverpb.KV/Range" */
    const ProtobufCMessageDescriptor *request, *response;
    bool streams_in, streams_out; /* without the second, the first response also finishes the call */
    bool groupless;               /* it does not wait until the group `names` can be reached */
    bool is_public;               /* it needs no login */
    bool is_brief;                /* it has a `resume`, but neither streams nor waits in a queue */

    /* A request that has been admitted, borrowed for the call. It may hand things in. */
    void (*take)(struct etcd_call *call, const ProtobufCMessage *request);
    /* In the front's turn, after etcd_call_wake; may be NULL. It may hand things in. */
    void (*resume)(struct etcd_call *call);
    /* In the front's turn, once, when the call is closed and its asks are answered: frees `state`. May be NULL. */
    void (*end)(struct etcd_call *call);
};

static inline bool etcd_method_lasts(const struct etcd_method *method)
{
    return method->resume != NULL && !method->is_brief;
}

struct etcd_transport {
    /* One response in protobuf's encoding, borrowed for the call. False: there is no memory for it. */
    bool (*send)(struct etcd_call *call, struct span response);
    /* The same for a long one (pb.h), whose blocks it takes. NULL if only methods make such calls. */
    bool (*send_long)(struct etcd_call *call, struct chain *response);
    /* Once, and nothing follows. The text is borrowed, and empty with GRPC_OK. */
    void (*finish)(struct etcd_call *call, enum grpc_code code, const char *text);
    /* False: the client is slow. The transport wakes the call when that has changed. */
    bool (*has_room)(const struct etcd_call *call);
    /* True: a response of more than ETCD_ROOM_BYTES would end the call now. No wake tells of a change. May be NULL. */
    bool (*is_crowded)(const struct etcd_call *call);
    /* In the front's turn, after a wake: the call wants a request, if the transport has kept one back. May be NULL. */
    void (*resume)(struct etcd_call *call);
};

struct etcd_call {
    struct etcd_front *front;
    const struct etcd_method *method;
    const struct etcd_transport *transport;

    /* The transport sets these before the first request. The spans are borrowed until it closes the call. */
    void *owner;
    struct etcd_connection *connection; /* valid until then too; NULL for a call that a method makes */
    struct span token;                  /* the header `token` or `authorization`; empty: none */
    bool needs_leader; /* the client would rather get an error than wait at a node that knows no leader */
    bool inner;        /* a method makes it on behalf of a call that has been admitted */

    void *state;                        /* the method's */
    uint64_t admission;                 /* for etcd_admit; 0 with each new request */
    const struct outside_place *place;  /* the same: its connection's, among those of its user; NULL: none yet */
    uint64_t users_stamp, rights_stamp; /* the same: of the users that have admitted a call that lasts; else 0 */
    int64_t judged_revision; /* at which the rights on the keys of its lease were judged; 0: they need not be */
    enum token_doubt { DOUBT_SIGNER, DOUBT_END, DOUBT_NONE } doubt; /* the first that is open (auth/login.h) */
    bool looks_up;                                                  /* the group is being asked about that */
    bool has_credit;                                                /* it may send a large request while there is one */
    bool hears_late; /* the method gets the answers to its asks even when the call is over */
    bool paused;     /* the method takes no request now. It wakes the call after it has cleared this */

    /* The rest is etcd_call.c's. */
    bool taken, input_over, finished, closed, holds;
    bool dropped;       /* it was finished by etcd_call_drop */
    uint32_t asks;      /* that are unanswered */
    struct buffer held; /* a request that waits for the group or for its admission */
    int64_t held_since_ns, wake_at_ns;
    int64_t opened_wall_ns; /* its token is judged as of then, so a stream outlasts it; 0 once it was found valid */
    int64_t opened_ns, deadline_ns;
    struct link timed;            /* among the calls that have a deadline */
    struct method_counts *counts; /* NULL: it is not counted, or has ended */
    struct link link;             /* among the calls that are woken, asleep or closed */
};

/* ---- for transports ---- */

/* NULL: there is none. */
const struct etcd_method *etcd_method_find(struct span path);
/* NULL: the heap is full. */
struct etcd_call *etcd_call_open(struct etcd_front *front, const struct etcd_method *method,
                                 const struct etcd_transport *transport, void *owner);
/* For a client's call, before its first request: counts it, and ends it after that time unless that is negative. */
void etcd_call_begin(struct etcd_call *call, int64_t timeout_ns);
/* True for a new call. While it is false the transport keeps requests back, until its `resume`. */
bool etcd_call_wants_request(const struct etcd_call *call);
/* Any bytes, borrowed for the call. Not inside the node's turn. */
void etcd_call_receive(struct etcd_call *call, struct span request);
/* The client has sent its last request, and all have been received. */
void etcd_call_input_over(struct etcd_call *call);
/* For a `send` that must queue behind a long response: passes a copy to the transport's `send_long`. */
bool etcd_send_as_long(struct etcd_call *call, struct span response);
/* Once for each call, finished or not. The transport hears no more of it. */
void etcd_call_close(struct etcd_call *call);

/* ---- for methods; all of these do nothing to a call that is finished or closed ---- */

void etcd_call_send(struct etcd_call *call, const ProtobufCMessage *response);
void etcd_call_send_bytes(struct etcd_call *call, struct span response);
void etcd_call_finish(struct etcd_call *call, enum grpc_code code, const char *text);
/* Finishes it with ResourceExhausted in the place of a response, after the request has been executed. */
void etcd_call_drop(struct etcd_call *call, const char *text);
void etcd_call_drop_for_memory(struct etcd_call *call);
/* With etcd's code and text for an error of the service. */
void etcd_call_fail(struct etcd_call *call, enum names_error error);
void etcd_call_lacks_memory(struct etcd_call *call);
void etcd_call_unavailable(struct etcd_call *call, struct span why);
/* For an answer of the group that cannot be walked. */
void etcd_call_misanswered(struct etcd_call *call);
/* Finishes the call if it needs a leader and this node has been without one for a while; returns whether it did. */
bool etcd_call_misses_leader(struct etcd_call *call);
/* A response that is written field by field. The first writes its header. */
struct pb_writer etcd_response_begin(struct etcd_front *front, int64_t revision);
void etcd_response_send(struct etcd_call *call, struct pb_writer *writer);
/* A method that streams sends only while this is true, and goes on in `resume`. */
bool etcd_call_has_room(const struct etcd_call *call);
/* Other calls fill its connection, so a method that can wait should not send a large response now. */
bool etcd_call_is_crowded(const struct etcd_call *call);
/* In the front's next turn, or at that time: a held request is tried again, and method and transport are resumed. */
void etcd_call_wake(struct etcd_call *call);
void etcd_call_wake_at(struct etcd_call *call, int64_t at_ns);

static inline bool etcd_call_is_over(const struct etcd_call *call)
{
    return call->finished || call->closed;
}

/* Gets an answer without an error, unless the call is over. It may run inside the node's turn. */
typedef void etcd_answered(struct etcd_call *call, struct names_answer *answer);

enum etcd_asking {
    ETCD_UPDATE,
    ETCD_READ,      /* linearizable */
    ETCD_READ_HERE, /* this node's own copy, and then `answered` runs at once; without a copy, like ETCD_READ */
    /* The same, but also like ETCD_READ while the copy is behind what another node has answered to this one. */
    ETCD_READ_SERIALIZABLE,
};
/* Gives a command (names_request.h) to the group. Every error finishes the call. Not inside the node's turn. */
void etcd_call_ask(struct etcd_call *call, struct span command, enum etcd_asking asking, etcd_answered *answered);
/* The same for the front's `command`; `composed` is false if there was no memory for that. */
void etcd_call_ask_composed(struct etcd_call *call, bool composed, enum etcd_asking asking, etcd_answered *answered);
/* For a response that has nothing else. */
etcd_answered etcd_respond_with_header;

/* Around an ask that is begun in another way: the call stays valid in between, even if it is closed. */
void etcd_call_retain(struct etcd_call *call);
void etcd_call_release(struct etcd_call *call);

Etcdserverpb__ResponseHeader etcd_header(const struct etcd_front *front, int64_t revision);

/* ---- rights ---- */

enum etcd_verdict {
    ETCD_ADMITTED,
    ETCD_WAITS,   /* the call holds the request, and asks again when it is woken */
    ETCD_REFUSED, /* the call has been finished, or has been sent a response that refuses this one request */
};
/* Every request of every call passes here before its method sees it. */
enum etcd_verdict etcd_admit(struct etcd_call *call, const ProtobufCMessage *request);
/* Brings the copy of the users up to date. With ETCD_WAITS, the call is woken when its `admission` is 1 again. */
enum etcd_verdict etcd_catch_up_users(struct etcd_call *call);
/* Before each response of that size. False: it is over the user's maxoutput, and the call has been finished. */
bool etcd_may_respond(struct etcd_call *call, size_t size);
/* When a connection ends. */
void etcd_leave_places(struct etcd_connection *connection);
/* Before each response. False: the stream's user is gone or has other rights, and the call has been finished. */
bool etcd_is_still_admitted(struct etcd_call *call);
/* Before a transport keeps more than ETCD_STRANGER_BYTES_MAX of a request. False: the call has been finished. */
bool etcd_may_send_much(struct etcd_call *call);
/* For the keys of a lease, as the service lists them. False: the call has been finished. */
bool etcd_may_see_keys(struct etcd_call *call, struct span keys);

/* ---- the tables of methods, which etcd_methods.c lists; each ends with a NULL path ---- */

extern const struct etcd_method etcd_kv_methods[], etcd_watch_methods[], etcd_lease_methods[];
extern const struct etcd_method etcd_cluster_methods[], etcd_auth_methods[], etcd_lock_methods[], etcd_load_methods[];
extern const struct etcd_method etcd_user_methods[], etcd_health_methods[], etcd_snapshot_methods[];

#endif
