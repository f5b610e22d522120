/* The front for etcd's v3 API, over the name service (service/names/names.h).
 *
 *     etcd_front.c    the front as its host sees it: connections, turns and options
 *     etcd_call.h     calls, by which transports reach methods
 *     etcd_memory.h   what it does when unread responses or unfinished requests fill its heap
 *     grpc.h          the transport gRPC, over HTTP/2
 *     etcd_kv.c, etcd_lease.c, watch/      the methods
 *     long_read.h     responses with many keys, which are read in steps
 *     json/           the transport for JSON, over HTTP/1.1
 *     etcd_cluster.c, lock/      the methods of Cluster and Maintenance, and of Lock and Election
 *     auth/           login, rights on keys, and the methods for users and roles
 *     operating/      probes, metrics and snapshots */
#ifndef LOCKSTEP_ETCD_ETCD_FRONT_H
#define LOCKSTEP_ETCD_ETCD_FRONT_H

#include "access/front_kind.h"
#include "access/names_compactor.h"
#include "access/service_group.h"
#include "front/etcd/auth/token.h"
#include "front/etcd/etcd_call.h"
#include "front/etcd/operating/metrics.h"

enum { ETCD_CONNECTIONS_MAX = 4096 };
enum {
    ETCD_OPTION_PROTOCOL,
    ETCD_OPTION_PROGRESS,
    ETCD_OPTION_HISTORY,
    ETCD_OPTION_TOKEN_TTL,
    ETCD_OPTION_REQUEST_BYTES,
    ETCD_OPTION_OPERATIONS
};

struct etcd_connection;

/* A version of HTTP. A connection gets one when its first bytes have come, and then all of these bytes. */
struct etcd_wire {
    /* Sets the connection's `state`. False: the heap is full. */
    bool (*open)(struct etcd_connection *connection);
    void (*receive)(struct etcd_connection *connection, struct span bytes);
    /* The connection was marked as ready, or some of its output has left: the wire may append more. This is outside
     * the node's turn, but nothing may be handed in. */
    void (*fill)(struct etcd_connection *connection);
    /* The client sends no more. NULL: the connection is closed once its present output has left. */
    void (*input_over)(struct etcd_connection *connection);
    /* The node is stopping. May be NULL. */
    void (*stop)(struct etcd_connection *connection);
    /* Closes its calls and frees `state`. */
    void (*close)(struct etcd_connection *connection);
};

/* Memory that is freed only if a client goes on, with reading or with sending (etcd_memory.h). */
struct etcd_hold {
    struct etcd_connection *connection;
    size_t progress; /* bytes that have passed since that time */
    int64_t since_ns;
    struct link link;
};

struct etcd_connection {
    struct etcd_front *front;
    void *host_data;
    const struct etcd_wire *wire;      /* NULL: not known yet, or the connection was aborted */
    void *state;                       /* the wire's */
    struct buffer output;              /* wires only append to it */
    size_t output_sent;                /* of these bytes */
    size_t unframed;                   /* bytes of responses that its wire has not put there yet */
    size_t unfinished;                 /* memory of the requests whose rest its wire waits for */
    size_t lasting;                    /* memory of its streams that may stay open without end */
    struct etcd_place *places;         /* one for each user that has made a call on it */
    struct span certified;             /* the name in the client's certificate; empty: none */
    bool secure;                       /* it has come by TLS */
    uint8_t name[USER_NAME_SIZE_MAX];  /* the bytes of `certified` */
    struct outside_client client;      /* has its address */
    bool closing;                      /* once its output has left */
    bool paused;                       /* see etcd_connection_pause */
    uint8_t first[3], first_size;      /* bytes that have come before the wire is known */
    struct etcd_hold reading, sending; /* by the client */
    int64_t silent_since_ns;
    uint64_t turn;     /* of the front, in which the last of its output left */
    size_t turn_bytes; /* that left in that turn */
    struct link link, ready, resumed, silent;
};

struct etcd_front {
    struct access access;
    struct service_group group;
    const char *const *values; /* of its options */
    size_t request_bytes_max, operations_max;
    struct front_surroundings surroundings;
    struct buffer command;              /* for a method to compose a command in; empty whenever `take` begins */
    struct buffer reply, response;      /* of a read of the own copy; the response that is being encoded */
    struct link woken, asleep, closed;  /* calls */
    struct link ready, resumed, silent; /* connections; the last owe bytes, the longest silent first */
    struct link holding;                /* the large holds, the longest without progress first */
    struct link next_turn;              /* connections that are ready, but have had their share of this turn */
    struct link connections;
    struct link timed;      /* calls with deadlines, */
    int64_t deadline_ns;    /* and when they are next looked through */
    struct link long_reads; /* the oldest first */
    uint64_t turn;
    uint32_t connection_count;
    bool starved;       /* a response or request has been dropped since memory became short */
    bool must_sweep;    /* a closed call has an `end` */
    uint32_t ask_count; /* of all calls */
    size_t ask_bytes;
    size_t lasting; /* of all connections */
    uint64_t cluster_id, term;
    int64_t leaderless_ns; /* from then on the node counts as having no leader; INT64_MAX: it has one */
    int64_t wall_ahead_ns; /* of the monotone clock, in the last turn */
    bool copy_caught_up;   /* a linearizable read has been answered since the node started or got its copy */
    struct {
        uint32_t group;
        int64_t revision;
    } forwarded; /* the highest that was answered while the node had no copy that had caught up */
    struct tokens tokens;
    int64_t credits_paid_ns; /* for login_gives_credit */
    struct {
        bool owes_signer, asking;
        int64_t again_ns;
    } telling; /* for login_turn */
    struct watch_feed *feed;
    struct names_compactor history;
    const int64_t *cluster_history; /* front_setup.etcd_history */
    uint64_t history_index;         /* of the copy, when the length of its history was last looked at */
    uint64_t requests, errors;      /* messages that clients have sent; their calls that have failed */
    struct etcd_metrics metrics;
};

static inline int64_t etcd_wall_ns(const struct etcd_front *front)
{
    return access_clock_ns(&front->access) + front->wall_ahead_ns;
}

/* It has new output, or `closing` was set, or its wire wants `fill` to be called. */
void etcd_connection_ready(struct etcd_connection *connection);
/* Ends its calls and drops its output at once, and has the host close it. Not from within a wire or a call. */
void etcd_connection_abort(struct etcd_connection *connection);
/* While it owes bytes, it is closed after ten seconds without another call of this. */
void etcd_connection_owes(struct etcd_connection *connection, bool owes);
/* While it is paused, the host does not read it. */
void etcd_connection_pause(struct etcd_connection *connection, bool paused);

static inline size_t etcd_connection_unsent(const struct etcd_connection *connection)
{
    return connection->output.size - connection->output_sent;
}

/* All that it holds for its client. */
static inline size_t etcd_connection_unread(const struct etcd_connection *connection)
{
    return connection->unframed + etcd_connection_unsent(connection);
}

extern const struct etcd_wire etcd_grpc_wire, etcd_http1_wire;

/* Resumes the calls that are woken, and frees those that are closed. */
void etcd_calls_turn(struct etcd_front *front);
int64_t etcd_calls_next_ns(const struct etcd_front *front);

/* These two return false if this node has no copy of the group now. */
bool etcd_copy_index(const struct etcd_front *front, uint64_t *index);
bool etcd_read_here(struct etcd_front *front, struct span command, struct buffer *reply);

#endif
