/* The front: client connections that speak RESP, free of I/O.
 *
 * A host gives it the bytes that arrive on a connection and takes the bytes to be sent. It parses commands, answers
 * those that need no service, hands the others to the node, and keeps each connection's answers in the order of its
 * requests. The simulated clients of the world come in through the same functions as real sockets.
 *
 * Order on one connection. Updates go through the log. Reads normally need no log entry; but a read that comes while an
 * update of the same connection is unanswered goes through the log behind it, and an update that comes while a read is
 * unanswered waits for it. So requests of a connection take effect in the order sent, and a pipeline never stalls
 * longer than its reads. */
#ifndef LOCKSTEP_FRONT_FRONT_H
#define LOCKSTEP_FRONT_FRONT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/heap.h"
#include "front/resp/core/topology/client_mode.h"
#include "node/node.h"
#include "service/users/user.h"

struct audit_record;
struct front;
struct connection;
struct log_settings;
struct users;

/* A parameter of CONFIG GET and SET that somebody else owns (the host's options). */
struct front_parameter {
    const char *name;
    void *context;
    /* Prints the value; returns its length. */
    size_t (*get)(void *context, const char *name, char *out, size_t size);
    /* NULL: cannot be changed while running. False: `why` says why not. */
    bool (*set)(void *context, const char *name, struct span value, char *why, size_t why_size);
};

/* A parameter of the front's own that CONFIG SET can change, as texts. */
struct front_setting {
    const char *name, *value;
};

/* The process that a front runs in. */
struct front_process {
    int64_t user_us, system_us, children_user_us, children_system_us; /* time of the processor; user_us -1: not known */
    uint64_t resident_bytes, machine_bytes;                           /* 0: not known */
    const char *system, *executable;                                  /* "Linux 6.1.0 x86_64"; NULL: not known */
};

/* What users need of a host. */
struct front_users_host {
    /* Whole files. NULL, or why not. */
    const char *(*read)(const char *path, struct buffer *out);
    const char *(*write)(const char *path, struct span bytes);
    /* Stores the users for front_users_recall. False: it is asked again later. */
    bool (*keep)(void *context, struct span table);
    /* For the log: the cluster has other users than this node's options name. */
    void (*differ)(void *context);
    /* For the log: the users that this node's options name have become the cluster's. */
    void (*brought)(void *context);
    /* Bytes that nobody can guess. */
    bool (*draw)(uint8_t *out, size_t size);
};

/* What the front asks its host about itself. Each may be NULL: then fields that would need it are not told. */
struct front_host {
    void *context;
    const struct front_tls_door *tls; /* front_tls.h */
    /* The monotone clock, now; else the time of the turn stands for it. */
    int64_t (*clock_ns)(void *context);
    /* The same for the age of a copy alone (consistency/freshness.h); else clock_ns tells that. */
    int64_t (*age_clock_ns)(void *context);
    /* Sends what the socket of an accepted connection takes at once, and returns how much that is. It may always be 0,
     * and must not call the front. */
    size_t (*send_now)(void *host_data, struct span bytes);
    void (*look)(void *context, struct front_process *out);
    /* Appends members to the JSON object of LOCKSTEP STATUS, each behind a comma. */
    void (*figures)(void *context, struct buffer *out);
    /* Appends lines to the section Persistence of INFO. */
    void (*persistence)(void *context, struct buffer *out);
    /* What is wrong with the connection to that node; of node 0, what strangers did. "": nothing. */
    const char *(*trouble)(void *context, uint32_t node);
    /* A node is to be admitted, by a client that reached this one at `local`: the port for nodes must be open. */
    bool (*expect_nodes)(void *context, const char *local, char *why, size_t why_size);
    /* Number and key of the place-th gateway that is known beside those of the directory; false behind the last. */
    bool (*gateway)(void *context, uint32_t place, struct seat *out);
    /* How many of `wanted` clients it could serve. With `commit`, it also reserves their descriptors. */
    uint32_t (*clients)(void *context, uint32_t wanted, bool commit);
    /* For the log: a parameter was set that changes nothing here. */
    void (*ignored)(void *context, const char *parameter);
    struct log_settings *log_settings; /* log/log_settings.h */
    /* For the log: a client has changed something, or has failed to log in (log/audit.h). */
    void (*audit)(void *context, const struct audit_record *record);
    /* A backup of the cluster has just been saved. False: `why` says why the host cannot keep that. */
    bool (*backup_saved)(void *context, char *why, size_t why_size);
    const struct front_users_host *users;
    /* Writes what CONFIG SET has changed into the configuration file. False: `why` says why not. */
    bool (*rewrite)(void *context, const struct front_setting *changed, uint32_t count, char *why, size_t why_size);
};

enum { FRONT_CLIENTS_MAX = 1 << 19 }; /* the highest value of maxclients */
/* The highest values of proto-max-bulk-len and maxmemory. CONFIG SET and the options must agree on them, or a node
 * could not start with what CONFIG REWRITE has written. */
#define FRONT_VALUE_BYTES_MAX (UINT64_C(512) << 20)
#define FRONT_MAXMEMORY_MAX (UINT64_C(1024) << 30)

struct front_options {
    uint32_t number;              /* among the fronts of its node, which share nothing; below NODE_DOORS_MAX */
    uint32_t clients_max;         /* 10000 */
    uint64_t value_bytes_max;     /* of one argument; 64 MiB */
    uint64_t query_bytes_max;     /* of one command; value_bytes_max + 1 MiB */
    uint64_t output_bytes_max;    /* unsent answers of one connection; over it the connection is closed */
    uint64_t memory_bytes_max;    /* of data, of all groups here; over it what needs more is refused; 0: no limit */
    uint64_t reserve_bytes;       /* node_reserve_bytes: for input, requests and output of all clients; 0: no limit */
    uint32_t pipeline_max;        /* unanswered requests of one connection; over it it is not read */
    uint32_t tcp_port;            /* for INFO */
    enum client_mode client_mode; /* of all ports but the next */
    uint32_t cluster_port;        /* is in cluster mode; 0: there is none */
    uint32_t advertised_cluster_port; /* at which clients reach that port */
    uint32_t process_id;
    bool outage_waits; /* all commands wait through an outage, not only those that block or subscribe */
    bool lab;          /* GROUP.CREATE takes protocols of lab maturity */
    const char *config_file;
    const char *acl_file; /* NULL: none; needs host.users */
    /* How long a command waits for the cluster to confirm the users. 0: the node's copy is trusted from the start. */
    int64_t users_patience_ns;
    const char *commit;         /* of this build; may be NULL */
    const char *cluster_name;   /* for INFO and LOCKSTEP STATUS; may be NULL */
    const char *sentinel_names; /* of the master, with commas between them; NULL or "": mymaster and cluster_name */
    bool sentinel_login;        /* SENTINEL and its events need a login, as other commands do */
    const char *client_address; /* of this node, "127.0.0.1:7001"; may be NULL */
    const char *listen;         /* for CONFIG GET bind; may be NULL */
    const struct front_parameter *parameters;
    uint32_t parameter_count;
    struct front_host host;
    const struct outside_door *outside; /* tx/outside.h; borrowed; NULL: no outside participants */
    const struct route_broker *broker;  /* routes/route_broker.h; borrowed; NULL: routes do not reach MQTT */
    uint64_t seed;
    int64_t now_ns, wall_ns;
};
void front_options_default(struct front_options *out);

struct front *front_create(struct heap *heap, struct node *node, const struct front_options *options);
void front_destroy(struct front *front);

/* Is that a parameter that front_set takes? */
bool front_is_setting(const char *name, size_t name_size);
/* Is it a parameter of Redis that front_set takes, but that has no effect here? */
bool front_setting_is_idle(const char *name);
/* Makes a front that has no node, and serves only front_check_setting, front_users_name and front_users_check. It ends
 * with its heap. NULL: there is no memory. */
struct front *front_create_checker(struct heap *heap, const struct front_options *options);
/* Would front_set take it? False: `why` says why not. */
bool front_check_setting(struct front *front, const struct front_setting *setting, bool gateway, char *why,
                         size_t why_size);
/* CONFIG SET of one parameter, before there are clients. False: `why` says why not. */
bool front_set(struct front *front, const struct front_setting *setting, char *why, size_t why_size);

/* Before there are clients, in this order. False: `why` says what is wrong.
 * A `user` line of the configuration: its name and rules, with "\n" between them. */
bool front_users_name(struct front *front, const char *words, char *why, size_t why_size);
/* Reads the aclfile. The named users become the cluster's if it has none, or with `overwrite`. */
bool front_users_begin(struct front *front, bool overwrite, char *why, size_t why_size);
/* Reads and checks the same, but changes nobody's permissions. */
bool front_users_check(struct front *front, bool overwrite, char *why, size_t why_size);
/* What the host was last given to keep; empty: it never was. */
void front_users_recall(struct front *front, struct span kept);

/* The copy of the users that it keeps up to date, for the other fronts of its node. */
const struct users *front_users(const struct front *front);
/* Must clients log in? */
bool front_has_password(const struct front *front);

/* Does the node leave its cluster? Then it sends new connections elsewhere. */
bool front_leaves(const struct front *front);

/* A new connection; `peer` is its address for CLIENT LIST. NULL: there are clients_max (the host writes
 * front_full_error and closes). `host_data` comes back from connection_host_data. */
struct connection *front_accept(struct front *front, const char *peer, const char *local, void *host_data);
extern const char front_full_error[];
void *connection_host_data(const struct connection *connection);
/* It is of the program that embeds the node. It speaks RESP3, needs no login, and is not closed for being idle or
 * large. A command whose answer is a push, such as SUBSCRIBE, gets +OK before that push. */
void connection_embed(struct connection *connection);
/* It carries the commands of many callers, so none of them may wait, listen or open a transaction. */
void connection_share(struct connection *connection);

/* A zero follows it. */
struct span connection_user(const struct connection *connection);
/* The hash of the password that it gave, or as many zeros. */
struct span connection_password_hash(const struct connection *connection);
/* Logs it in by the hash of the password that it gave to an earlier process. False: that does not hold, or the user
 * may not do what the connection does; close it. One that turns out so later is closed then. */
bool connection_log_in(struct connection *connection, struct span user, struct span hash);

/* Bytes have arrived. They are consumed or kept; the caller's buffer is free afterwards. */
void front_receive(struct front *front, struct connection *connection, const uint8_t *bytes, size_t size);
/* The client sends no more, but may still read: what it asked for is answered, and then the connection closes. */
void connection_input_over(struct connection *connection);
/* False: do not read from this connection now; front_turn may change that (see front_next_resumed). */
bool connection_wants_read(const struct connection *connection);

/* Bytes to be sent. */
struct span connection_output(struct connection *connection);
void connection_output_sent(struct connection *connection, size_t size);
/* True: close it once its output is sent. */
bool connection_closing(const struct connection *connection);
/* The connection is gone (closed by either side); its memory is freed when its last answer has come. */
void front_disconnected(struct front *front, struct connection *connection);

/* After node_turn: time-outs, connections that waited for room or order go on. Returns true if it handed requests to
 * the node (node_turn must be called again). */
bool front_turn(struct front *front, int64_t now_ns, int64_t wall_ns);
/* Monotone time at which front_turn must be called at the latest; INT64_MAX: none. */
int64_t front_next_timer_ns(const struct front *front);

/* Takes the next connection that has output to send or must be closed; NULL at the end. Each is given once per change.
 */
struct connection *front_next_ready(struct front *front);
/* Takes the next connection that may be read again after it was refused. */
struct connection *front_next_resumed(struct front *front);

struct front_counters {
    uint64_t connections, commands, protocol_errors, bytes_in, bytes_out, refused_connections, closed_slow;
    uint64_t denied[DENIED_LOGIN + 1];     /* by enum denial_kind */
    uint64_t over_limit[USER_LIMIT_COUNT]; /* beside refused_connections and closed_slow */
    uint64_t evicted;                      /* for maxmemory-clients, or for the reserve */
    uint64_t refused_reserve;              /* requests for which the reserve had no space */
    uint64_t http_requests;                /* of browsers and the like, whose connections were closed */
    char http_from[64];                    /* who sent the last one */
    uint32_t clients;
};
const struct front_counters *front_counters(const struct front *front);

#endif
