/* The real host: one node with its sockets, its disk and its clocks, on one loop.
 *
 * A turn is what node/node.h prescribes: libuv's callbacks only gather inputs; after each poll the node is stepped once
 * for all of them, peers are written first, then clients, then the disk is begun. */
#ifndef LOCKSTEP_HOST_REAL_HOST_H
#define LOCKSTEP_HOST_REAL_HOST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "front/resp/core/front.h"
#include "front/resp/tx/outside.h"
#include "host/real/clients.h"
#include "host/real/joining.h"
#include "host/real/parcel.h"
#include "host/real/report.h"
#include "node/node.h"

struct real_host;

/* Each is "NAME", "NAME CONNINFO" or "NAME MODULE.so SETTINGS". A count above the size of the list is refused. */
struct participant_options {
    const char *list[OUTSIDERS_MAX];
    uint32_t count;
};

/* Of one kind of front beside RESP. */
struct host_front_options {
    uint32_t port, tls_port;               /* 0: closed. The front runs if one is open */
    const char *host;                      /* of those ports; NULL or empty: that of `listen` */
    const char *proxies;                   /* may be NULL */
    const char *values[FRONT_OPTIONS_MAX]; /* of the options that the kind declares; borrowed */
};

enum { HOST_MEMORY_MIN = 64 << 20 }; /* of memory_limit */
/* A node with a lower memory_limit warns that it may exceed it. */
enum { HOST_MEMORY_ENOUGH = 256 << 20 };

struct host_options {
    bool gateway;             /* no node of the cluster but a client of all its nodes, which `peers` names */
    uint32_t id;
    bool id_given;           /* else a node that joins, or has joined, has the number that its cluster gave it */
    const char *join;        /* a port for clients of the cluster to join; NULL or "": none; read by real_host_create */
    join_asker *ask_to_join; /* needed beside it */
    bool replica;            /* it joins as one; afterwards the cluster knows what it is */
    const char *site, *replica_groups; /* as in struct replica (node/roster.h); NULL: empty */
    const char *listen;       /* "host:port" for clients; NULL: no socket for clients */
    /* Set by Redis' `bind`, and otherwise NULL: the other hosts on which clients are served, separated by spaces. A
     * host that begins with - is left out if this machine does not have it. Borrowed. */
    const char *more_hosts;
    const char *advertise;    /* address that clients elsewhere reach this node at; NULL: the same */
    enum client_mode client_mode;     /* of the ports of `listen` and for TLS */
    uint32_t cluster_port;            /* one more, in cluster mode; 0: none */
    uint32_t advertised_cluster_port; /* at which clients elsewhere reach that one; 0: the same */
    const char *peer_listen; /* "host:port" for the other nodes; NULL: the host of `listen`, the port that `peers` gives
                                this node */
    const char *peers;        /* all nodes of the cluster (members.h); NULL or "": a cluster of one */
    const char *data;         /* data directory */
    const char *mirror;       /* a second copy of it, on another disk; NULL or "": none */
    const char *cluster_name;
    const char *sentinel_names; /* of the master, "a,b"; NULL or "": mymaster and the cluster's name */
    bool sentinel_login;        /* SENTINEL needs a login */
    const char *protocol;     /* by which the nodes agree; the same on all of them */
    uint32_t vote;            /* gateway: answers that are compared, where the protocol masks crashes alone; else 0 */
    const char *keys;         /* directory of keys (proof_sodium.h); NULL or "": DATA/keys */
    uint32_t signatures;      /* 1: prove messages by signatures rather than MACs; the same on all nodes */
    bool signatures_given;    /* else a node that has joined keeps what it was told, as it does if `clients` is NULL */
    const char *clients;      /* "101,102": gateways that are enrolled from the start; NULL or "": none */
    const char *adversary;    /* script of a node that lies (adversary.h); builds for tests only; NULL: none */
    const char *config_file;  /* shown, and named in errors; NULL: none */
    const char *log_file;     /* gets the lines of the log too; NULL or "": none; borrowed */
    struct log_settings log_settings;
    const char *record;       /* directory for recordings (record_file.h); NULL: none */
    const char *build;        /* what a recording calls this program; NULL: nothing; borrowed */
    const char *release;      /* what the log calls it; the same */
    const char *commit;       /* for LOCKSTEP STATUS; the same */
    bool check_config;        /* for the program: it checks these options and ends */
    bool take_over;           /* for the program: from the process that has the directory */
    struct parcel *parcel;    /* what the last process left, and later what this one does; borrowed; NULL: neither */
    const char *detector;     /* the name of node_options.detector */
    const char *zone, *machine; /* NULL: none, and detected */
    bool hold_level;            /* node_options.holds_level */
    bool init;                  /* the node may begin a new cluster with the others, if none of them ever had one */
    const char *init_without;   /* "3,4": nodes that need not answer for that; NULL or "": all must */
    const char *accept_loss;    /* hexadecimal: node_options.accept_loss; NULL or "": nothing is accepted */
    uint32_t original_level;    /* node_options.original_level */
    bool counts_crashes;        /* it takes signal handlers (crash_file.h) */
    const char *retry_entry;    /* last_resort.retried */
    bool lab;                 /* groups may be created with protocols of lab maturity */
    bool protected_mode;      /* clients of other machines are served only where there is a password, and other nodes
                                 never */
    const char *password;     /* that clients must give; NULL or "": none */
    const char *tls[TLS_SETTINGS];           /* NULL: as usual; read by real_host_create alone */
    const char *acl_file;                    /* of users; NULL or "": none; borrowed */
    bool acl_overwrite;                      /* they replace those that the cluster has */
    bool core_dumps;                         /* for the program: a crash may write its memory to a file */
    struct participant_options participants; /* read by real_host_create alone, */
    const char *postgresql_module;           /* as is the path of the module for a CONNINFO */
    int64_t request_timeout_ns, heartbeat_ns, election_timeout_ns;
    int64_t lease_ns;       /* of leased reads in `default` and the shards; 0: none */
    uint64_t segment_bytes; /* of a file of the log, at most; a small log has smaller ones */
    uint64_t log_bytes; /* that the log takes on the disk, for data that is not much larger; 0: 256 MiB, or a quarter of
                           the disk where that is less */
    int64_t scrub_interval_ns; /* 0: it scrubs only when asked */
    uint64_t scrub_rate_bytes; /* a second */
    uint64_t value_bytes_max;
    uint64_t request_bytes_max; /* client-query-buffer-limit of the configuration; 0: there is none */
    uint64_t memory_limit;      /* of the whole process; 0: what the system allows it */
    uint32_t memory_sharers;    /* without memory_limit, so many processes divide what the system allows; 0 as 1 */
    uint64_t disk_limit;        /* that the node counts on for data beyond its memory; 0: all that it can get */
    uint64_t memory_bytes_max; /* of data, by the service's own accounting; 0: no limit */
    const char *memory_policy; /* maxmemory-policy; NULL: as the cluster has it */
    uint64_t disk_inline_bytes_max;
    int64_t disk_slow_ns;
    int64_t thrift_ns; /* --thrifty-delay */
    int64_t poll_ns;   /* of a vigil (vigil.h); 0: none are kept */
    uint32_t clients_max;
    bool outage_waits;
    const char *consistency; /* NULL: linearizable */
    uint32_t threads;        /* for clients' sockets, parsing and groups, the loop's among them */
    uint32_t http_port;      /* for the program, which serves probes, metrics and the dashboard there; 0: nowhere */
    const char *http_host;   /* NULL: that of `listen`; borrowed */
    const char *http_names;  /* further names of the dashboard, with commas between them; NULL: none; borrowed */
    struct host_front_options fronts[FRONT_KINDS_MAX]; /* by their places in host/fronts/front_list.h */
    const struct front_parameter *parameters; /* for CONFIG GET; borrowed */
    uint32_t parameter_count;
    const struct front_setting *settings; /* of the front, that stood in the configuration file */
    const char *const *setting_places;    /* "FILE:LINE" of each */
    uint32_t setting_count;
    /* CONFIG REWRITE; NULL: there is no file. */
    bool (*rewrite)(void *context, const struct front_setting *changed, uint32_t count, char *why, size_t why_size);
    void *rewrite_context;
    void (*starting)(const char *doing); /* once a second while the start takes long; may be NULL */
    void (*log)(void *context, enum report_level level, const char *sentence); /* NULL: standard error */
    void *log_context;
    /* Sentences, of the log and of real_host_create, name options as people type them: "--peers". Whose options have
     * other names writes them into `out` here. NULL: they stay */
    void (*word)(char *out, size_t size, const char *sentence);
};

static inline bool host_has_mirror(const struct host_options *options)
{
    return options->mirror != NULL && options->mirror[0] != '\0';
}

/* Those of production; `data` and `listen` are NULL. */
void host_options_default(struct host_options *out);

/* Could that many nodes agree by that protocol, with or without signatures? 0, or a negative error with a sentence in
 * `why`, as real_host_create would say it. */
int real_host_check_protocol(const char *protocol, uint32_t node_count, bool signatures, char *why, size_t why_size);

/* The port for other nodes that goes with one for clients: 10000 above, or where that is none, or one that the system
 * gives to outgoing connections, below. */
int real_host_peer_port(int client_port);

/* Is it to join, or has it? Then its directory says more than its options. */
bool real_host_joins(const struct host_options *options);

/* These two find mistakes without changing a file or opening a port, so they may run beside the node itself.
 *
 * Calls `found` for each of the settings and users that real_host_create would refuse. `place` is NULL where the
 * sentence names the file. With `reads_aclfile` it checks that file too. */
void real_host_check_settings(const struct host_options *options, bool reads_aclfile,
                              void (*found)(void *context, const char *place, const char *sentence), void *context);
/* Checks the other options. 0, or the first error, as real_host_create would return it. */
int real_host_check(const struct host_options *options, char *why, size_t why_size);

/* Starts everything. Texts are copied. 0, or a negative error with a sentence in `why` that says what happened, to
 * what, and what to do. */
int real_host_create(struct real_host **out, const struct host_options *options, char *why, size_t why_size);

/* Runs until real_host_stop and everything has gone out, or the node fails. 0, or 1 after a failure, which is in the
 * log. */
int real_host_run(struct real_host *host);
/* Waits at most that long for something to happen, and handles it. False: it has stopped. */
bool real_host_run_once(struct real_host *host, int timeout_ms);
/* For a program with another event loop: a descriptor that is readable whenever real_host_run_once(host, 0) has
 * something to do. The host's own; the same one each time. From now on nothing waits for the disk on this thread. Or a
 * negative error. */
int real_host_descriptor(struct real_host *host);
/* Stops cleanly: no new connections and requests, answers of the present ones are waited for, for up to a second. */
void real_host_stop(struct real_host *host);
/* With options.parcel and `listen`. Before the first turn: serves the connections in the parcel, and empties it. */
void real_host_unpack(struct real_host *host);
/* When it stops, answers are waited for until their deadline, and real_host_destroy fills the parcel. False: it is
 * stopping already. */
bool real_host_hand_over(struct real_host *host);
/* Has it got SIGINT or SIGTERM? */
bool real_host_signalled(const struct real_host *host);
/* Handles SIGINT and SIGTERM by real_host_stop, and SIGHUP by reading certificates again. */
int real_host_handle_signals(struct real_host *host);
/* It stopped only to begin anew on its directory: make it again with the same options. */
bool real_host_begins_anew(const struct real_host *host);
void real_host_destroy(struct real_host *host);

/* Calls turn at the end of the present pass, although nothing arrived from outside: a request came from within. */
void real_host_wake(struct real_host *host);

/* With what a node that has joined was told. */
const struct host_options *real_host_options(const struct real_host *host);
struct node *real_host_node(const struct real_host *host);
struct front *real_host_front(const struct real_host *host);
struct real_disk *real_host_disk(const struct real_host *host); /* of the home */
struct report *real_host_report(struct real_host *host);
/* Until the next turn. */
const struct tls_settings *real_host_tls(const struct real_host *host);
uv_loop_t *real_host_loop(const struct real_host *host);

/* The directory in which the process keeps files of its own: --data, or --mirror while that is away. */
const char *real_host_home(const struct real_host *host);
/* `moved` is called when that has changed, and must let go of the former one. NULL: nobody is told any more. */
void real_host_follow_home(struct real_host *host, void (*moved)(void *context), void *context);

#endif
