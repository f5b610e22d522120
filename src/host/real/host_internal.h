/* What the files of the host share: host.c (making and ending one), host_address.c (where it
 * is reached), host_node.c (what its node is made of), loop.c
 * (turns) and complaints.c (what the log is told of others). */
#ifndef LOCKSTEP_HOST_REAL_HOST_INTERNAL_H
#define LOCKSTEP_HOST_REAL_HOST_INTERNAL_H

#include "access/figure_table.h"
#include "contract/settings.h"
#include "contract/spec.h"
#include "front/resp/config/front_tls.h"
#include "front/resp/routes/route_broker.h"
#include "host/real/adversary.h"
#include "host/real/crash_file.h"
#include "host/real/crew.h"
#include "host/real/datagram.h"
#include "host/real/demand.h"
#include "host/real/descriptor.h"
#include "host/real/disk.h"
#include "host/real/host.h"
#include "host/real/host_node.h"
#include "host/real/log/clients_log.h"
#include "host/real/log/groups_log.h"
#include "host/real/members.h"
#include "host/real/mirror/host_mirror.h"
#include "host/real/proof_sodium.h"
#include "host/real/record_file.h"
#include "host/real/stopwatch.h"
#include "host/real/transport.h"
#include "host/real/vigil.h"

enum {
    HOST_TEXTS = 18,
    PEERS_MAX = ROSTER_NODES_MAX + 2 * DIRECTORY_CLIENTS_MAX,
    HOST_PATH_SIZE = 4096,
    HOST_LOG_BYTES_MIN = 16 << 20,
};

/* What the log was told of one matter. */
struct complaint {
    uint32_t node; /* whom it is about */
    uint64_t told;
    int64_t told_ns;
};

/* A peer's latest run of messages without a valid proof, on one connection. */
struct unproven_run {
    uint32_t node;
    uint64_t count; /* the peer's `unproven` at the last look */
    int64_t first_ns, last_ns;
};

struct rosters_followed {
    bool known, planned; /* planned: in any group here */
    uint64_t changes;    /* node_roster_changes */
    uint32_t count;
    struct roster_told { /* to the log */
        uint32_t group, instance, flags;
        bool seated, planned;
        uint64_t version;
    } told[DIRECTORY_GROUPS_MAX + 1];
};

/* What the host knows of the files of its certificates, and what it has logged about their dates (host_tls.c). */
struct certificate_watch {
    int64_t look_ns, retry_ns;
    uint64_t seen, tried;    /* values of tls_files_stamp: at the last look, and at the last reload that failed */
    char reload_error[1024]; /* "": the last reload succeeded */
    enum certificate_age { CERTIFICATE_VALID, CERTIFICATE_OLD, CERTIFICATE_EXPIRED, CERTIFICATE_EARLY } told;
    int64_t told_ns;
};

struct host_participants {
    struct outside_door door;
    struct participant_thread *threads[OUTSIDERS_MAX]; /* NULL: it is not served here */
    uv_async_t wake;
};

struct host_crew {
    struct crew *threads; /* NULL: the loop is alone */
    struct crew_account groups;
};

/* What the host has for one front that runs. Each may be NULL. */
struct front_sockets {
    struct clients *clients;
    struct datagram_port *datagrams;
    struct heap *heap;
    bool name_taken; /* the name of its group, when the log was last told */
};

struct real_host {
    uv_loop_t loop;
    uv_prepare_t prepare; /* before the poll: when to wake up at the latest */
    uv_check_t check;     /* after the poll: the turn */
    uv_idle_t idle;       /* active while there is more to do at once: the poll then does not sleep */
    uv_timer_t timer;
    uv_timer_t trim;  /* gives unused memory back to the system */
    uv_timer_t limit; /* of real_host_run_once, and of the time to stop in */
    uv_signal_t signals[2];
    struct descriptor descriptor;
    bool handles_open, signals_open;

    struct host_options options;
    char *texts[HOST_TEXTS]; /* copies of the options' texts */
    struct members named;    /* by --peers */
    struct members members;  /* the same, or those of the time when the node joined */
    bool joins;              /* or has joined */
    uint64_t data_cluster;   /* of one that joins: join_wish.cluster */
    struct joining joining;
    int64_t note_members_ns; /* of a gateway: when; 0: nothing has changed */
    struct rosters_followed rosters;
    int64_t small_pages_ns;                      /* until then the node gets no huge pages; 0: it does */
    char peer_address[MEMBERS_ADDRESS_SIZE_MAX]; /* that other nodes are to dial; "": there is none */
    uint32_t peer_ids[MEMBERS_MAX];
    uint32_t client_ids[DIRECTORY_CLIENTS_MAX]; /* known from the start */
    uint32_t client_count;
    uint32_t missing[MEMBERS_MAX]; /* of --init-without */
    uint32_t missing_count;
    char peer_listen[280];    /* for other nodes; "": nowhere */
    char client_address[280]; /* at which others find this node; "": it has no socket for clients */

    struct client_host more_hosts[CLIENT_HOSTS_MAX];
    uint32_t more_host_count;
    uint64_t maxmemory_told;  /* the value that was last compared with the node's memory */
    bool options_note_failed; /* the last write of that file (host_options_note.h) */
    bool only_checks;         /* real_host_check: no port is tried, since the running node has them */

    struct group_spec spec;
    char group_settings[SETTINGS_SIZE]; /* that it borrows */
    struct node_options node_options;
    struct proof_sodium *keys;   /* NULL: none are needed */
    struct adversary *adversary; /* NULL: it is honest */
    struct heap *node_heap, *front_heap;
    struct crash_file crashes;
    struct record_file record;
    struct disk *door;          /* the node's */
    struct host_mirror *mirror; /* NULL: there is one directory */
    struct real_disk *disk;     /* of the directory that is `home` */
    const char *home;           /* where the host keeps its own files: --data, or --mirror while that is away */
    uint64_t measured_room;     /* of the disk, when host_cache.c last measured the node's files */
    char first_directory[HOST_PATH_SIZE]; /* the working directory at the start; empty: not known */
    void (*moved)(void *context);
    void *moved_context;
    struct node *node;
    struct open_front fronts[FRONT_KINDS_MAX]; /* those that run */
    struct route_broker route_broker;
    struct front_sockets sockets[FRONT_KINDS_MAX];
    uint32_t front_count;
    struct front *front;     /* the first of them, RESP, */
    struct clients *clients; /* and its sockets */
    struct transport *transport;
    struct announcer *announcer; /* NULL: it has no former cluster to stop */
    bool heard_of_promotion;     /* in this turn; see superseded_begin */
    struct host_crew crew;
    struct tls_settings *tls;
    struct certificate_watch certificates;
    uv_signal_t hangup;
    struct host_participants participants;
    struct report report;
    struct clients_log clients_log;
    struct groups_log groups_log;
    int64_t backup_wall_ns; /* when the last backup was saved; 0: none is known */
    /* By place of the peer; wrong answers and silence are a gateway's. */
    struct unproven_run unproven_runs[PEERS_MAX];
    struct complaint wrong_answers[PEERS_MAX], unproven[PEERS_MAX], silent[PEERS_MAX], clocks[PEERS_MAX];
    struct complaint own_clock, http;
    int64_t time_ahead_at_ns; /* when the agreed time is next compared with the clock */
    int64_t complain_at_ns;
    int64_t progress_told_ns; /* how far the start is */
    int64_t waits_told_ns;    /* what the node waits for was told the log */
    uint32_t findings_told;
    unsigned exposure_told;
    uint64_t scrub_reports_told, scrub_passes_seen;
    uint32_t level_told, level_spoken_told;
    int64_t room_ns; /* when it was seen last that the disk has room */
    bool full_told;
    struct complaint cramped, failed_checkpoints, descriptors, oversized;

    struct stopwatch watch;
    struct demand demand;
    struct vigil vigil;
    uint64_t writes_seen;    /* durable ones, at the last round */
    uint64_t groups_written; /* that counter of the log, when the last write began */
    int64_t timer_at_ns;     /* what `timer` is set to; INT64_MAX: it is not running */
    int64_t stop_by_ns;
    enum stop_step { STOP_NONE, STOP_LEAD, STOP_ANSWERS, STOP_OUTPUT } stopping;
    bool hands_over, signalled, stopped, failed;
};

/* ---- host.c ---- */

/* Returns `path`, which it fills with the path of one of the host's own files. */
const char *host_home_file(const struct real_host *host, const char *name, char path[HOST_PATH_SIZE]);

/* ---- host_address.c ---- */

/* Fills in the addresses, of which the options may leave some open. 0, or a negative error with a sentence: one makes
 * no sense, is open to the network, or is taken. */
int host_choose_addresses(struct real_host *host, char *why, size_t why_size);
/* The part of that for other nodes, which a cluster of one leaves out until it grows. */
int host_choose_peer_listen(struct real_host *host, char *why, size_t why_size);
/* Must clients of other machines give one? */
bool host_has_password(const struct host_options *options);

/* ---- host_fronts.c: those that return int give 0, or a negative error with a sentence ---- */

/* Are the options of the fronts beside RESP right, and their ports free? */
int host_fronts_check(const struct real_host *host, char *why, size_t why_size);
/* File descriptors that their connections may take. */
uint32_t host_fronts_descriptors(const struct host_options *options);
/* The protocol that the options choose for the group of that name, or NULL. */
const char *host_fronts_protocol(const struct real_host *host, const char *group);
/* Makes them and opens their ports, after RESP. */
int host_fronts_open(struct real_host *host, char *why, size_t why_size);
/* For clients_create and datagram_open. */
static inline const struct users *host_guard(const struct real_host *host)
{
    return host->options.protected_mode ? front_users(host->front) : NULL;
}
/* The name of an option by which one of them has a port for TLS; NULL: none has. */
const char *host_fronts_tls_option(const struct host_options *options);
/* Gives them the host's present settings of TLS. */
void host_fronts_secure(struct real_host *host);
/* Does a group that runs another service have the name that this front needs for its own? */
bool host_front_name_is_taken(const struct real_host *host, const struct front_kind *kind);
/* The others are for all fronts, RESP included. After the poll: reads the connections that it has found ready. */
void host_fronts_receive(struct real_host *host);
/* Once a turn: sends what is ready, and returns for how many clients. */
uint32_t host_fronts_flush(struct real_host *host);
/* Takes no new connections and no new requests. */
void host_fronts_stop(struct real_host *host);
bool host_fronts_are_stopping(const struct real_host *host);
bool host_fronts_have_unsent(const struct real_host *host);
/* In this order. The loop must run once more before the last. */
void host_fronts_close_ports(struct real_host *host);
void host_fronts_destroy(struct real_host *host);
void host_fronts_free(struct real_host *host);

/* host_crew.c */
/* 0, or a negative error with a sentence. */
int host_crew_open(struct real_host *host, char *why, size_t why_size);
/* Once the node's options bound its memory. */
struct crew_door host_crew_door(struct real_host *host);

/* host_users.c */
extern const struct front_users_host host_users_door;
bool host_setting_is_user(const struct front_setting *setting);
bool host_names_users(const struct host_options *options);
/* Gives the front the users that the options name, and those that were kept. */
int host_users_begin(struct real_host *host, char *why, size_t why_size);

/* ---- host_node.c ---- */

/* Fills in the group's specification and reads the keys. 0, or a negative error with a sentence; nothing was written.
 */
int host_check_group(struct real_host *host, char *why, size_t why_size);
/* The size of the largest command that the options allow. */
uint64_t host_command_bytes(const struct host_options *options);
/* Opens the data directory and makes the node. The same. */
int host_make_node(struct real_host *host, char *why, size_t why_size);
const char *host_keys_path(const struct host_options *options, char out[HOST_PATH_SIZE]);

/* ---- host_tls.c ---- */

/* Reads the options and their files. 0, or a negative error with a sentence. */
int host_tls_read(struct real_host *host, char *why, size_t why_size);
/* Tells node, front and transport. */
void host_tls_spread(struct real_host *host);
/* A few times a second: takes up files that have changed, and logs that a certificate expires. */
void host_tls_watch(struct real_host *host, int64_t now_ns);
int host_tls_handle_signal(struct real_host *host);
void host_tls_close(struct real_host *host);
extern const struct front_tls_door host_tls_door;

/* ---- host_participants.c ---- */

/* 0, or a negative error with a sentence. */
int host_participants_open(struct real_host *host, char *why, size_t why_size);
void host_participants_close(struct real_host *host);
/* For node_options.connectors. */
void host_call_participant(void *context, const struct connector_call *call, struct span bytes);

/* ---- host_backup.c ---- */

/* Reads the time of the last backup from the data directory. */
void host_backup_recall(struct real_host *host);
/* For front_host.backup_saved. */
bool host_backup_saved(void *context, char *why, size_t why_size);

/* ---- host_figures.c ---- */

/* For front_host.figures. */
void host_print_figures(void *context, struct buffer *out);
/* A member of a JSON object, behind a comma: the path from the root. Nothing for an empty one. */
void host_print_path(struct buffer *out, struct figure figure, const char *path);

/* ---- host_join.c: 0, or a negative error with a sentence ---- */

/* Sets `joins`, and the id of the options: 0 as long as it has none. */
int host_recall_joining(struct real_host *host, char *why, size_t why_size);
/* Do the options of a replica make sense? */
int host_check_replica(const struct real_host *host, char *why, size_t why_size);
/* Asks the cluster unless it has, and completes options and members. */
int host_join(struct real_host *host, char *why, size_t why_size);
/* The directory contradicts what this start was told. Removes the note, which would override --peers at the next start,
 * and adds to the sentence. */
void host_take_back_joining(struct real_host *host, char *why, size_t why_size);
/* A gateway keeps the same note, of the members as it last heard of them: those of its --peers may all be gone. */
void host_recall_members(struct real_host *host);
void host_note_members(struct real_host *host);

/* ---- host_roster.c ---- */

/* Of node_options and front_host. */
void host_describe(void *context, struct seat *seat);
bool host_gateway(void *context, uint32_t place, struct seat *out);
bool host_expect_nodes(void *context, const char *local, char *why, size_t why_size);
/* Before the first turn, and after each. */
void host_follow_rosters(struct real_host *host);

/* ---- loop.c ---- */

int loop_open(struct real_host *host);
/* Logs why the node stops. It takes no further turn. */
void host_fail(struct real_host *host, const char *why);
/* Closes the loop's own handles, runs it until all handles are closed, and closes it. */
void loop_close(struct real_host *host);

/* ---- host_stop.c ---- */

/* After each turn while it is stopping. */
void host_stop_turn(struct real_host *host);
void host_pack(struct real_host *host);

/* ---- complaints.c ---- */

/* Once a turn: tells the log what is new about others, a few times a second at most. */
void host_complain(struct real_host *host);
/* Does that peer keep sending messages without a valid proof? `place` is that of node_peer_status. */
bool host_doubts_keys(const struct real_host *host, uint32_t place, const struct node_peer_status *peer);
/* What is new about the own data directory. */
void host_tell_findings(struct real_host *host);

/* host_scrub.c */
void host_tell_scrubbing(struct real_host *host);
void host_follow_scrubbing(struct real_host *host);
void host_print_scrubbing(const struct real_host *host, struct buffer *out);

#endif
