/* The node: the only interpreter of effects, and itself free of I/O.
 *
 * It hosts one member of each of its groups, steps it with events, and interprets what it writes: gathers STOREs into
 * one log write a turn, SENDs into one buffer a peer, holds back what waits for a position, applies deliveries to
 * services, runs sessions, moves checkpoints. The simulated and the real host drive it through this header alone, so
 * both run the same program.
 *
 * A host's loop, once a turn:
 *     everything ready goes in:  node_disk_complete, node_peer_*, node_receive, requests (front/)
 *     node_turn(now, wall)       steps the members
 *     node_output / _sent        for each peer: bytes go out, followers first
 *     (front: answers go out)
 *     node_write                 begins this turn's one log write; 1: it is durable already, turn again
 * Bytes given to node_receive must stay in place until node_turn returns. */
#ifndef LOCKSTEP_NODE_NODE_H
#define LOCKSTEP_NODE_NODE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/durations.h"
#include "base/heap.h"
#include "contract/effect.h"
#include "contract/event.h"
#include "contract/header.h"
#include "contract/protocol.h"
#include "contract/service.h"
#include "contract/spec.h"
#include "node/proof.h"
#include "service/directory/directory.h"
#include "storage/disk.h"
#include "storage/identity.h"
#include "storage/wal.h"

struct detector;
struct last_resort;
struct node;
struct seat;
struct topic_door;

/* ---- what the node tells ---- */

enum answer_kind {
    ANSWER_VALUE,         /* bytes: a RESP3 value; index: of the command (updates) */
    ANSWER_REFUSED,       /* certainly never happened; bytes: an error's text, code word first */
    ANSWER_INDETERMINATE, /* may or may not have happened, or may yet; bytes: an error's text */
    ANSWER_COUNT,         /* count: of members that have it stored */
};

enum answer_source {
    SOURCE_NONE,      /* it is no value, or no group has given it */
    SOURCE_INDEXED,   /* a state of the group at the answer's index has all that the command has done or seen */
    SOURCE_UNINDEXED, /* the group has given it, perhaps from a later state */
};

struct answer {
    enum answer_kind kind;
    uint32_t group;    /* unless its source is SOURCE_NONE */
    struct span bytes; /* borrowed for the call */
    uint64_t index;
    bool unnoticed; /* it comes from a checkpoint, so there were no notices of its delivery */
    uint8_t source; /* enum answer_source */
    uint32_t count;
    int64_t taken_ns, now_ns; /* the turns in which the request was taken and is answered; 0 for a count */
};

/* What becomes of a connection that is tied to a service (node_request_tied). */
enum tie_news {
    TIE_NEWS_HELD,   /* its request waits, for as long as it takes */
    TIE_NEWS_SERVED, /* its answer follows the notices that come next */
    TIE_NEWS_PUSH,   /* bytes: a RESP3 value */
    TIE_NEWS_CUT,    /* it may have missed something: close it, and ask nothing more under its number */
};

/* Each front has a door of its own, whose number stands in the highest bits of its cookies and connections' numbers. */
enum { NODE_DOORS_MAX = 32, NODE_DOOR_SHIFT = 58 };

/* Called during node_turn; must not call back into node_request_*. A cookie is never 0. */
struct node_door {
    void *context;
    uint32_t number;
    void (*answer)(void *context, uint64_t cookie, const struct answer *answer);
    /* The read with that cookie has become an update: to keep an order, what is asked behind it must be one too. May be
     * NULL. */
    void (*ordered)(void *context, uint64_t cookie);
    /* Asked when the request with that cookie is overdue, and again from time to time: does its client wait until the
     * group is back? May be NULL, which means no. */
    bool (*waits)(void *context, uint64_t cookie);
    /* May be NULL where no request is tied. */
    void (*tied)(void *context, uint64_t connection, enum tie_news news, struct span bytes);
    /* Of a delivery in any group here, which node `origin` asked for: under `cookie` if through this door, else that is
     * 0. Also called by node_read_local; never while none are wanted. A door is set again to want others. */
    void (*noticed)(void *context, const struct notices *notices, uint32_t origin, uint64_t cookie);
    /* Of topics and views (node_topics.h). May be NULL. */
    const struct topic_door *topics;
    uint8_t notices_wanted;
    struct service_tally tally; /* that of door 0 counts for all */
};

/* A service's call to something outside. It comes again, also at other nodes, until node_connector_answer has reached
 * the group. What stands behind a connector acts once on a group's number, when `witnesses` nodes have brought the same
 * bytes, and gives the same answer to the group's last number whenever it is asked. */
struct connector_call {
    uint32_t connector, group;
    uint64_t number;
    uint32_t witnesses;
};
struct connector_door {
    void *context;
    void (*call)(void *context, const struct connector_call *call, struct span bytes);
};

/* Threads of the host, on which the services of different groups execute at the same time (node_ahead.h). */
typedef void node_job(void *context, uint32_t place);
struct crew_door {
    void *context;
    /* Does the job once for each place below `count`, in any order or at once, and returns when all are done. */
    void (*run)(void *context, node_job *job, void *job_context, uint32_t count);
    /* Asked before; false: not this time. May be NULL. */
    bool (*pays)(void *context);
    bool always; /* for one group too, which gains nothing: so that the laboratory sees it under every fault */
};

/* Sees every event, effect and step: traces, checkers and the event hash of the simulator. All may be NULL. */
struct node_observer {
    void *context;
    void (*event)(void *context, uint32_t group, const struct event *event);
    void (*effect)(void *context, uint32_t group, const struct effect *effect);
    void (*stepped)(void *context, uint32_t group);
    /* After a command of a bundle was executed (not for duplicates) by this node's service. That may have gone on
     * already: see node_is_ahead. */
    void (*applied)(void *context, uint32_t group, const struct delivery *delivery);
    /* The group's core here has ended, and a new one with that specification follows; NULL: none, the node learns. Also
     * the first core of a group of the directory. */
    void (*succeeded)(void *context, uint32_t group, const struct group_spec *spec);
    /* A message was dropped with that reject reason (enum reject). */
    void (*rejected)(void *context, int reason);
};

/* A message on its way to one receiver, for node_tamper. `sender` may be changed: whose it is said to be. */
struct node_sending {
    uint32_t group;
    enum header_kind kind; /* HEADER_MESSAGE, HEADER_CLIENT */
    uint8_t slot;
    uint16_t type;
    uint32_t to;
    bool to_self;
    uint8_t *body;
    size_t size;
    uint32_t *sender;
};

/* Faults inside a node, for the laboratory: what no host can do from outside (value and state-transition failures;
 * Cristian, "Understanding fault-tolerant distributed systems", CACM 1991, "Failure classification"). Each may be
 * NULL. None can break the node's own order: what is stored, and when a message leaves, stays as it is. */
struct node_tamper {
    void *context;
    /* How often the member is handed this event: 0 skips it, 2 hands it in twice. Not asked for RESTORE, START, STATE
     * and TURN. */
    uint32_t (*event)(void *context, uint32_t group, const struct event *event);
    /* The member's earliest timer fires now, due or not. Asked once a turn. */
    bool (*hastens)(void *context, uint32_t group);
    /* The service's answer may be changed in place, before it is kept, told, or handed back. */
    void (*answered)(void *context, uint32_t group, const struct delivery *delivery, uint8_t *bytes, size_t size);
    /* The body of a protocol's message to members may be changed in place, before its checksum is made. */
    void (*sends)(void *context, uint32_t group, uint8_t slot, uint16_t type, uint8_t *body, size_t size);
    /* The same for each receiver of it apart, so that they may be told different things, each with a good proof; for
     * messages to clients and from them too. False: this receiver does not get it. */
    bool (*sends_to)(void *context, const struct node_sending *sending);
};

/* ---- making one ---- */

/* The place-th of the rules that the kernel and its parts declare (contract/rules.h); NULL behind the last. */
const char *node_rule_at(uint32_t place);

/* What the operator says of the data directory at this start (identity/node_copied.c). */
enum data_age { DATA_AGE_UNTOLD, DATA_IS_CURRENT, DATA_MAY_BE_OLD };

struct node_options {
    uint32_t id;
    const char *cluster_name;   /* with the peers' text it makes the cluster's identity */
    uint64_t cluster;           /* tag of the directory's files: what node_stored_tag tells, or for an empty one the
                                   hash of the cluster's name and first members */
    const char *client_address; /* "127.0.0.1:7001", told to peers in the greeting */
    const uint32_t *peers;      /* ids of the other nodes */
    uint32_t peer_count;
    const uint32_t *clients;    /* nodes of clients that are enrolled from the start, whose keys the door has; beside
                                   them there are those of the directory */
    uint32_t client_count;
    const struct group_spec *groups;
    uint32_t group_count;
    uint32_t groups_max;        /* members of groups that the directory in the first group's state may add while the
                                   node runs (service/directory/kv_groups.h), DIRECTORY_GROUPS_MAX at most; 0: none,
                                   and no file "groups". At a client's node: of groups that the members' directory
                                   lists, which the node asks them for */
    bool init;                  /* the host is certain that an empty directory is a new node of a new cluster, of which
                                   nobody has voted; else the node asks the others what it is (node_arrive.c) */
    bool founds;                /* … and may begin a new cluster with them, if none of them ever had one */
    bool checks_members;        /* refuse members that contradict the directory (node_founders.h) */
    /* The list of members from which the tag of the directory was computed. Empty if the host could not work it out. */
    struct identity_nodes tagged_members;
    bool holds_level;                /* the cluster's level rises only by node_level_ask */
    const struct detector *detector; /* that the node lives by, if it works by itself; else, or with NULL, a leader's
                                        own */
    const uint32_t *missing;         /* peers that need not answer for that */
    uint32_t missing_count;
    /* Fills in address and key of a node of these options, this one too, for the first roster (node_members.h); from
     * then on that says who the peers are. A node that joins is not among the members of its first group. May be NULL.
     */
    void (*describe)(void *context, struct seat *seat);
    void *describe_context;
    uint32_t accept_loss; /* a cluster of one goes on without what is damaged: the word that node_create's refusal
                             names for this loss; 0: it does not */
    /* The level at which a cluster of one began, used only if its files no longer tell it; 0: none is stated. */
    uint32_t original_level;
    /* Told while node_create reads a checkpoint or the log, which may take a while. May be NULL. */
    void (*progress)(void *context, const char *what, uint64_t done_bytes, uint64_t bytes);
    void *progress_context;
    struct service_log service_log;
    struct last_resort *last_resort; /* node/last_resort.h; NULL: crashes are not counted */
    uint64_t boot;                   /* differs after each boot of the machine; 0: not known */
    struct identity_inodes inodes;   /* of the data directory; all 0: not known */
    enum data_age data_age;
    const char *zone; /* NULL: none */
    uint64_t machine; /* the same for all nodes of one machine; 0: not known */
    uint64_t seed;
    struct disk *disk;
    uint64_t wal_segment_bytes; /* 0: default of production */
    uint64_t log_bytes;         /* that the log takes on the disk, at most, for data that is not much more than that; 0:
                                   as members ask for checkpoints by themselves */
    int64_t scrub_interval_ns;  /* between two passes of scrubbing (node_scrub.h); 0: only when asked */
    uint64_t scrub_rate_bytes;  /* a second; 0: the default */
    uint32_t scrub_slice_bytes; /* of a state that are compared at once; 0: the default */
    uint64_t increment_data_bytes_min; /* a group with less data writes whole checkpoints only; 0: all groups do */
    /* Values leave the memory while a service uses more than `heap_bytes` (contract/cold.h). The host may change that
     * figure at any time. */
    struct node_cache {
        /* Ends the process as a crash would, because a command has met a damaged value. It
         * must not return. NULL: all values stay in memory. */
        void (*halt)(void *context, const char *why);
        void *context;
        uint32_t value_bytes_min;
        uint64_t heap_bytes;
        /* The node's data may outgrow `memory_bytes`, and all its files may take so much. `value_bytes_min` must then
         * be at most MEMORY_COOLABLE_BYTES_MIN. 0: the memory bounds the data. */
        uint64_t disk_bytes;
    } cache;
    uint32_t wal_writes_inflight_max;
    int64_t doubt_ns;           /* see event_start */
    int64_t request_timeout_ns; /* a request's deadline */
    uint32_t window;            /* unanswered requests of one kind and group, at most; a power of two */
    uint64_t peer_output_bytes_max; /* over it, messages to that peer are dropped (loss) */
    size_t working_bytes;       /* heap for buffers and bundles, beside members, services and the log */
    size_t group_spare_bytes;   /* the same for each group that the directory may add */
    /* Memory of its own for a service's data, so that only what is used must be there: a heap of that size, or of less
     * where there is not so much. A node that then has no room for what its group has executed stops, since its answers
     * would differ from the others'. NULL: a part of the node's heap. */
    struct heap *(*region_make)(size_t size);
    /* The same for the cores of the groups beside the first, which touch a few bytes in each of many megabytes. */
    struct heap *(*sparse_region_make)(size_t size);
    void (*region_free)(struct heap *heap);
    void (*region_tend)(struct heap *heap); /* node_trim calls it for each heap of region_make; may be NULL */
    uint64_t regions_bytes_max;             /* address space that the data of one group may take; 0: there is enough */
    /* What the process may use in all, which memory_margin.h divides. 0: there is no limit. */
    uint64_t memory_bytes;
    uint32_t thread_count;      /* that may execute commands at the same time; 0 means one */
    bool allow_ablations;       /* the laboratory */
    struct proof_door proofs;   /* all NULL: there are no keys, and no protocol that needs them can run */
    struct connector_door connectors;     /* the same on all nodes; NULL: none */
    struct crew_door crew;                /* all NULL: none */
    const struct node_observer *observer; /* NULL: none; hears of the restoring too. Copied. */
    int64_t now_ns, wall_ns;    /* at the start */
};

/* Free memory that one heap of the process may keep for reuse, before it gives that back to the system. */
static inline size_t node_idle_bytes_max(const struct node_options *options)
{
    enum { MOST = 64 << 20, PARTS = 64 };
    return options->memory_bytes == 0 || options->memory_bytes / PARTS > MOST ? MOST : options->memory_bytes / PARTS;
}

void node_options_default(struct node_options *out);
/* NULL, or why so many nodes whose first group runs that protocol cannot live by that detector. */
const char *node_detector_unfit(const struct detector *detector, const struct protocol *protocol, uint32_t node_count);

/* Heap bytes for a node with these options (address space: services' regions are touched lazily). */
size_t node_heap_size(const struct node_options *options);

/* Opens the directory, restores every member and service, and queues START. 0 and the node, or a negative error and a
 * sentence that says what happened, to what, and what to do. Options and specs are borrowed for its life. */
int node_create(struct node **out, struct heap *heap, const struct node_options *options, char *why, size_t why_size);
/* What was missing or damaged in the data directory and what became of it, a sentence each, for the people who run the
 * node; NULL behind the last. More may come while it runs. */
const char *node_finding(const struct node *node, uint32_t place);
void node_set_door(struct node *node, const struct node_door *door);
/* Before the first turn: listeners have heard the group's deliveries up to that index in an earlier start, so only
 * those behind it are noticed. False: some of those will not be. */
bool node_notices_behind(struct node *node, uint32_t group, uint64_t index);
void node_set_observer(struct node *node, const struct node_observer *observer);
struct node_observer node_observer_of(const struct node *node);
/* False, and nothing is done, unless the options allow ablations: production cannot be tampered with. */
bool node_set_tamper(struct node *node, const struct node_tamper *tamper);
/* Closes files, and frees the regions of its groups. Unanswered requests get no answer (the host is going). */
void node_destroy(struct node *node);

/* The tag of the directory's files, for node_options.cluster: 0, ERROR_NOT_FOUND for a directory without an identity,
 * or what identity_read says. */
int node_stored_tag(struct disk *disk, struct heap *heap, uint64_t *tag);

/* ---- turns ---- */

void node_turn(struct node *node, int64_t now_ns, int64_t wall_ns);
/* Inputs are waiting: call node_turn without sleeping. */
bool node_wants_turn(const struct node *node);
/* Monotone time at which node_turn must be called at the latest. */
int64_t node_next_timer_ns(const struct node *node);
/* 1: something became durable at once, call node_turn; 0: nothing to do or under way; negative: see node_failure. */
int node_write(struct node *node);
/* Bytes that node_write would write now: the host may choose how. */
size_t node_write_size(const struct node *node);
void node_disk_complete(struct node *node, uint64_t token, int status);
/* NULL, or why this node must stop (disk failed, invariant of the data broken). */
const char *node_failure(const struct node *node);
/* It stopped only to begin anew on the same directory: the host makes it again, at once. */
bool node_begins_anew(const struct node *node);
/* False once it takes part in its cluster. Else a sentence says what it waits for. */
bool node_waits(const struct node *node, char *out, size_t size);

/* By how much that node's wall clock (this one's, too) is ahead of what a majority's say, or of this node's own where
 * these contradict each other; 0: by less than a second, or nobody can tell. */
int64_t node_clock_error_ns(const struct node *node, uint32_t id);

/* ---- peers ---- */

/* What a node says of itself beside its number. */
struct node_card {
    uint32_t level;       /* the newest that it speaks (contract/level.h) */
    uint32_t birth_level; /* that its cluster began with */
    enum identity_standing standing;
    bool founds;                          /* it may begin a new cluster */
    bool holds_level;                     /* as in its options */
    uint32_t vote;                        /* of a gateway: answers that it compares; 0: not told */
    uint32_t founders;                    /* a hash of the members that it counts votes among; 0: not told */
    uint32_t command_mib;                 /* the largest command that it takes, in MiB; 0: not told */
    uint32_t memory_kib;                  /* that it may use, at most UINT32_MAX; 0: not told, or no limit */
    uint64_t cluster;                     /* its number; 0: not known yet */
    uint64_t tag;                         /* of its files */
    uint64_t name;                        /* hash of the cluster's name; 0: not told */
    uint64_t since;                       /* the start with which its present life began; 0: its first */
    uint64_t starts[IDENTITY_STARTS_MAX]; /* that this one goes on from */
    int64_t wall_ns;                      /* what its clock says */
};
/* Why a connection is refused. The numbers are told to the other side; one that it does not know means the first. */
enum refusal {
    REFUSAL_UNKNOWN,     /* the node is neither a member nor an enrolled client */
    REFUSAL_TAKEN,       /* another process with the same number is connected, and lives */
    REFUSAL_FORMER,      /* it is a former life of that node */
    REFUSAL_FOR_CLIENTS, /* the port is for clients */
};
struct greeting {
    uint32_t node;
    uint64_t incarnation;
    struct span client_address;
    struct node_card card;
    enum refusal refusal; /* with ERROR_PERMISSION: why the other side refuses; with ERROR_WRONG_NODE: why this one
                             does */
};
/* The size of the largest command that this node and the other nodes of its cluster all take. */
uint64_t node_command_bytes_max(const struct node *node);
/* That of this node; the span is borrowed from its options. */
void node_greeting_of(const struct node *node, struct greeting *out);

/* The greeting for a node that a connection begins with, in both directions: who dials greets first. */
enum { NODE_GREETING_SIZE_MAX = 256 };
size_t node_greeting(const struct node *node, uint32_t to, uint8_t out[NODE_GREETING_SIZE_MAX]);
/* What one that is refused is answered by, instead of a greeting. */
size_t node_greeting_refusal(const struct node *node, enum refusal refusal, uint8_t out[NODE_GREETING_SIZE_MAX]);
/* Who greets with these first bytes of a connection; 0: they are no greeting. For ports at which none is expected. */
uint32_t node_greeting_sender(struct span bytes);
/* Reads a greeting: bytes consumed, 0 if it is not whole yet, or a negative error with a sentence in `why`
 * (ERROR_WRONG_CLUSTER, ERROR_VERSION, ERROR_WRONG_NODE, ERROR_INVALID for garbage; ERROR_EXISTS: it has this node's
 * own number; ERROR_NOT_FOUND: it looks for another node; ERROR_PERMISSION: the other side refuses); a refusal is
 * counted. `out` says who it is as soon as the greeting is whole. */
int64_t node_greeting_read(struct node *node, struct span bytes, struct greeting *out, char *why,
                           size_t why_size);
/* A connection to that peer is up (a former one is gone), or lost. */
void node_peer_connected(struct node *node, const struct greeting *greeting);
void node_peer_lost(struct node *node, uint32_t peer);
/* May the connection to that peer stay? False after a client was expelled, or enrolled again under another key: the host
 * closes it, and there is nothing to be told lost. Asked after a turn. */
bool node_peer_welcome(const struct node *node, uint32_t peer);
/* Messages from a peer, after the greeting. Returns the bytes of whole messages taken; the rest must be given again
 * with what follows. Negative: not our protocol; close the connection. No message is larger than
 * NODE_FRAME_SIZE_MAX: larger ones come in fragments, which the node puts together. */
enum { NODE_FRAME_SIZE_MAX = 65536 + 64 };
int64_t node_receive(struct node *node, uint32_t peer, const uint8_t *bytes, size_t size);
/* Bytes for a peer, to be sent in order; whole messages follow one another, each with its header. */
struct span node_output(struct node *node, uint32_t peer);
void node_output_sent(struct node *node, uint32_t peer, size_t size);

/* ---- requests (front/) ---- */

/* False: the window is full; do not read more from clients now. */
bool node_request_room(const struct node *node, uint32_t group, bool read);
/* The bundle under construction of this turn: append exactly one command (contract/command.h), then commit, or abandon
 * to take back what was appended. `cookie` comes back with the answer. */
struct buffer *node_request_begin(struct node *node, uint32_t group, bool read);
void node_request_commit(struct node *node, uint32_t group, bool read, uint64_t cookie);
void node_request_abandon(struct node *node, uint32_t group, bool read);
/* May an update follow one of its connection that is unanswered? Not for a moment after the group has deferred one. */
bool node_request_may_follow(const struct node *node, uint32_t group);
/* The time that one command may spend on the network between distant nodes; 0 where all are near. */
int64_t node_travel_ns(const struct node *node);
/* The option request_timeout_ns, and that time. */
int64_t node_request_timeout_ns(const struct node *node);
/* Like node_request_tied, for a command that is never held, such as SUBSCRIBE. A connection may have any number of
 * these under way, but not together with one of the other kind. It stays tied until node_untie, which is due when an
 * answer is ANSWER_INDETERMINATE. */
bool node_request_listening(struct node *node, uint32_t group, uint64_t connection, struct span command,
                            uint64_t cookie);
/* NULL, or why the services of two groups cannot call each other. */
const char *node_calls_hindered(const struct node *node, uint32_t one, uint32_t other);
/* Appends the bytes of the answer that a door is being given. A large answer is moved if the node does not need it any
 * more, so `bytes` must not be read afterwards. False: there is no memory, and nothing has changed. */
bool node_answer_append(struct node *node, struct buffer *out, struct span bytes);
/* The memory that clients' input, requests and answers may take together (memory_margin.h). At a
 * gateway it is at most what its members keep, and so it changes when they connect. A high maxmemory lowers it. */
uint64_t node_reserve_bytes(const struct node *node);
/* The size of the largest request for whose copies the members have memory beside their present data. */
uint64_t node_request_bytes_max(const struct node *node);
#define NODE_RESERVE_UNLIMITED (UINT64_C(1) << 50)
/* The size of the largest request, and of the largest answer, with such a reserve. For a moment each exists twice: in
 * its connection and in the node. The added MiB is for the framing of a value whose size is a round number. */
static inline uint64_t node_reserve_single_max(uint64_t reserve_bytes)
{
    return reserve_bytes / 2 + (1 << 20);
}

/* Does the group's service speak (contract/speech.h), at this node? */
bool node_speaks(const struct node *node, uint32_t group);
/* An update for such a group that names its connection, by a number that is not 0 and never used for another: the
 * service may answer later, and push. One at a time for a connection. False: no room, or such commands take
 * SPEECH_KEPT_MAX bytes. */
bool node_request_tied(struct node *node, uint32_t group, uint64_t connection, struct span command, uint64_t cookie);
enum { NODE_TIED_EXTRA_SIZE = 32 }; /* that it takes beside the command */
/* That connection has ended; its request is still answered. A door may call this. */
void node_untie(struct node *node, uint64_t connection);
/* What a connector says to a call: one RESP3 value. */
void node_connector_answer(struct node *node, const struct connector_call *call, struct span value);
/* While the door is told an answer, not a count: the command that it answers, valid until the door returns. */
bool node_answered_command(struct node *node, struct command *out);
/* How many members have stored what was delivered at `index`? One ANSWER_COUNT, or REFUSED/INDETERMINATE. */
void node_request_count(struct node *node, uint32_t group, uint64_t index, uint64_t cookie);
/* Executes a read now on this node's own, possibly stale state; false if the member has none (adopting). */
bool node_read_local(struct node *node, uint32_t group, struct span command, struct buffer *reply);
/* Of the users in this node's copy of the first group (service/users/kv_users.h); false if it has no copy now. */
bool node_users_version(const struct node *node, uint64_t *out);
/* Asks the member for a checkpoint of at least its present state; node_group_status tells what comes of it. */
void node_checkpoint_ask(struct node *node, uint32_t group);

/* ---- looking in ---- */

/* Checkpoints since the node began. */
struct node_saving {
    int64_t saved_wall_ns;     /* when the last one became durable; 0: none has */
    int64_t began_ns, took_ns; /* the present or last one */
    bool failed;               /* the last one */
    bool asked;                /* for one that has not begun yet */
};

struct node_group_status {
    const struct group_spec *spec;
    struct member_status member;
    uint64_t state_index;      /* of the service */
    int64_t state_time_ns;     /* agreed time of the last update */
    uint64_t bytes_used, items;
    uint64_t checkpoint_index; /* youngest durable */
    bool checkpointing, adopting;
    bool rests; /* it is idle, and sends nothing */
    struct node_saving saving;
    uint64_t pending_updates, pending_reads;
    uint64_t stored_position, first_position;
    uint32_t level; /* that the group has agreed on (contract/level.h) */
};
bool node_group_status(const struct node *node, uint32_t group, struct node_group_status *out);
/* What the service tells of this node's copy; false when there is none, or nothing to tell. */
bool node_service_figures(const struct node *node, uint32_t group, struct service_figures *out);
bool node_member_progress(const struct node *node, uint32_t group, uint32_t place, struct member_progress *out);

/* The groups that this node knows of, in the youngest version that it has noted durably; empty without a directory. At a
 * client's node: as it last heard. */
const struct directory *node_directory(const struct node *node);
/* The level at which the cluster began. A client's node takes the one that most of its members name. */
uint32_t node_birth_level(const struct node *node);
/* Of the first group, which the others follow. All 0 at a node that is no member of it. */
struct node_levels {
    uint32_t agreed;
    uint32_t spoken; /* by all members; 0: one is not connected */
    uint32_t last;   /* the member because of which that is not more; 0: this one */
    uint32_t holder; /* a member that holds the level back; 0: none */
};
struct node_levels node_levels(const struct node *node);
/* Proposes, once, the level that all speak, whoever holds it back. A door may call this. */
void node_level_ask(struct node *node);
/* How the data of all groups here stands to `bytes_max` (0: no limit). Asked once a turn; it sets eviction going. */
enum node_memory {
    MEMORY_ROOM,
    MEMORY_EVICTS, /* it is more, and the largest group that can evict does */
    MEMORY_FULL,   /* none can; or it is nearly what there is memory for */
};
enum node_memory node_memory(struct node *node, uint64_t bytes_max);
/* What commands have cost this node: the bytes in its services' heaps now, and the steps of all expensive ones so far.
 */
struct node_load {
    uint64_t heap_bytes, steps;
};
struct node_load node_load(const struct node *node);
/* About once a second: gives memory back to the system that the groups' data has freed and not needed since. */
void node_trim(struct node *node);
/* Is there a member of that group here now? Requests may be begun for such groups only. */
bool node_hosts(const struct node *node, uint32_t group);
/* The number of the place-th group that is hosted here, ascending; false behind the last. */
bool node_group_number(const struct node *node, uint32_t place, uint32_t *group);

/* How well a peer is reached. */
struct node_contact {
    struct durations round_trips; /* of the question for its clock: through the network and both nodes' loops */
    uint64_t unsent;              /* messages for which there was no connection */
    uint64_t losses;              /* of the connection */
    int64_t lost_ns[3];           /* the latest of them, in no order */
};

struct node_peer_status {
    uint32_t node;
    bool client;
    bool stranger; /* a node that is not in the roster here, as one that was just removed; `client` is set too */
    bool connected;
    bool heard; /* it has sent a message since it was connected */
    uint64_t incarnation;
    struct span client_address, tls_address; /* empty: none is known */
    bool plain_closed;                       /* nothing listens at the first */
    bool cluster_mode;                       /* this and the next: node_ports.h */
    uint16_t cluster_port;
    int64_t connected_ns;
    int64_t last_heard_ns; /* or connected */
    uint64_t output_bytes, dropped;
    uint64_t unproven;  /* messages in its name whose proof is not its */
    uint32_t suspicion; /* what the node's detector says if it is watched; else what a member of this node said last */
    bool cut_off;       /* the detector does not hear it, and knows that others do */
    const char *watched_by;             /* the name of the node's detector, if the peer shares it; else NULL */
    const struct node_contact *contact; /* until the next turn */
};
bool node_peer_status(const struct node *node, uint32_t place, struct node_peer_status *out);

/* Why something from outside was not taken. */
#define REJECTS(X)                                    \
    X(NONE, "none")                                   \
    X(MAGIC, "not a lockstep message")                \
    X(VERSION, "version that this build does not speak") \
    X(LENGTH, "impossible length")                    \
    X(CRC, "damaged in transit")                      \
    X(SENDER, "not sent by the peer that it names")   \
    X(GROUP, "group that this node does not host")    \
    X(TYPE, "unknown message type")                   \
    X(PROOF, "proof that is not its sender's")        \
    X(BODY, "malformed body")                         \
    X(INCARNATION, "of or for another incarnation")   \
    X(LIVES, "of a node that knows of other lost disks") \
    X(INSTANCE, "for other members of the group")     \
    X(FRAGMENT, "fragment that fits nothing")         \
    X(GREETING, "greeting refused")                   \
    X(ROLE, "not for its sender to send: no member, or no client")
#define REJECT_ENUM(name, text) REJECT_##name,
enum reject { REJECTS(REJECT_ENUM) REJECT_COUNT };
const char *reject_text(enum reject reason);

struct node_counters {
    uint64_t turns, steps, messages_in, messages_out, bytes_in, bytes_out;
    uint64_t updates, reads, duplicates, gaps_skipped, refused, indeterminate, resubmitted;
    uint64_t refused_full;   /* of `refused`: a disk had no room */
    uint64_t executed_ahead; /* of `updates` and `reads`: in a job of the crew */
    uint64_t checkpoints, checkpoints_failed, adoptions;
    uint64_t increments, checkpoint_bytes; /* among `checkpoints`; of content in the files of all those */
    uint64_t cold_reads, reclaimings;      /* of values; how often value files were chosen to be emptied */
    uint64_t cold_mended;                  /* damaged values that another member has sent */
    uint64_t cold_reads_awaited;           /* by the whole node, since they were not fetched ahead */
    int checkpoint_error;                  /* why the last of checkpoints_failed did */
    uint64_t rejected[REJECT_COUNT];
    int64_t last_sync_ns; /* latency of the last durable write */
    int64_t max_sync_ns;
};
const struct node_counters *node_counters(const struct node *node);
/* Bytes that the log can still take; 0: members take no new work. */
uint64_t node_log_room(const struct node *node);
const struct wal_counters *node_wal_counters(const struct node *node);

uint32_t node_id(const struct node *node);
uint64_t node_incarnation(const struct node *node);

/* For the laboratory: the member's and the service's own state. A learner has no member's: NULL. */
void *node_member(const struct node *node, uint32_t group);
const struct group_spec *node_spec(const struct node *node, uint32_t group);
void *node_service(const struct node *node, uint32_t group);
/* Each group of the directory has a seed of its own: else the members of one node would campaign at the same moments.
 */
uint64_t node_group_seed(uint64_t seed, uint32_t group);
/* The position that the member's next record gets. */
uint64_t node_next_position(const struct node *node, uint32_t group);
/* Has the service executed commands that the session table does not know yet? Only within a turn. */
bool node_is_ahead(const struct node *node, uint32_t group);
/* The invariants of the node's parts, between two turns: NULL if they hold, else a literal that names one that does
 * not. */
const char *node_check(struct node *node);
/* Digest of session table and service; cost grows with the state. */
uint64_t node_digest(struct node *node, uint32_t group);

#endif
