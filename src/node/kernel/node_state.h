/* What a node is made of: its members with their lanes, checkpoints and clients, and its peers. Private to node/;
 * node_internal.h has what its files do with it. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_STATE_H
#define LOCKSTEP_NODE_KERNEL_NODE_STATE_H

#include "base/random.h"
#include "contract/client.h"
#include "contract/header.h"
#include "contract/memory.h"
#include "contract/runner.h"
#include "node/kernel/node_annex.h"
#include "node/kernel/node_role.h"
#include "node/node.h"
#include "node/kernel/session.h"
#include "node/node_suspended.h"
#include "node/roster.h"
#include "service/directory/kv_groups.h"
#include "storage/checkpoint.h"
#include "storage/identity.h"
#include "storage/inventory.h"

enum {
    TIMERS_MAX = 64,                              /* armed at once by one member */
    RECORD_TYPES_MAX = 32,                        /* of one protocol */
    COUNTS_MAX = 1024,                            /* REQUEST_COUNTs under way */
    CHUNK_BYTES = 56 * 1024,                      /* of a checkpoint in one message: a chunk is never fragmented */
    CHUNKS_INFLIGHT = 8,                          /* asked for and not yet here */
    DELIVER_CALLS_MAX = 16,                       /* that one delivery may make */
    NODE_MEMBERS_MAX = 16 + DIRECTORY_GROUPS_MAX, /* given and of the directory */
    NODE_AHEAD_MAX = 32,                          /* members that execute at the same time */
    PARTS_MAX = 21,
    STRANGERS_MAX = 4,
    REASON_SIZE = 256,
    NODE_FINDINGS_MAX = 24,
    POOL_BUFFERS = 16,
    POOL_BUFFER_BYTES_MAX = 1 << 20, /* larger buffers go back to the heap */
};

/* Of requests that the node makes for itself: no front's cookie is like it. */
#define NODE_COOKIE_OWN UINT64_MAX

/* While a node that lost its disk does not know up to where its former life may have promised something. */
#define FIRST_FROM_UNKNOWN UINT64_MAX

/* A core's records bear its instance, modulo this, as their slot; those of the parts bear this one. Such a record that
 * holds a bundle begins like a delivery of the stream (node_stream.h). */
enum { RECORD_SLOT_OWN = 255 };

struct member;
struct peer;

/* ---- requests of this node to one group: updates, or reads ---- */

struct pending {
    uint64_t cookie;
    int64_t deadline_ns;
    int64_t taken_ns;        /* the turn that it came in with */
    uint32_t admitted_bytes; /* its size, unless that is exempt (node_admission.h) */
    bool waiting;
    bool tied;    /* the cookie is the number of a connection (node_tie.c) */
    bool patient; /* it is overdue, but its client waits (node_overdue.c) */
    bool lasts;   /* it is the node's own, and waits for a leader however long that takes */
};

/* A bundle that was laid out and has unanswered numbers. */
struct outgoing {
    struct buffer bytes;
    uint64_t first;
    uint32_t count;
    uint32_t handed; /* how often it was handed to the member and not given back */
    uint32_t ticks;  /* failed commands that were replaced; a bundle of nothing else is handed in to fill the gap */
    bool with_member;
    uint64_t position; /* the next of the group's log when it was last handed in */
    uint64_t record;   /* the position at which the log has had it since then, if it is large; else 0 */
};

/* The protocol has confirmed all reads before `end`, at that index and time, but they are left for later turns. */
struct postponed_reads {
    uint64_t end, index;
    int64_t time_ns;
};

struct lane {
    int64_t in_transit_until_ns; /* a large bundle is not repeated before this: every copy takes memory at every node */
    int64_t transit_ns, leaving_until_ns; /* the time that it needs once it has left; until when it may be leaving */
    int64_t expected_until_ns; /* until when a very large message or record here is assumed to be that bundle */
    uint64_t transit_number;   /* the first number of that bundle, or 0 */
    uint64_t passed_record;    /* records up to this position were delivered, or a new leader may have replaced them */
    bool read;
    bool awaits_order; /* reads: all that are left become updates as the window of updates gets room for them */
    struct buffer building;
    uint64_t building_first;
    uint32_t building_count;
    size_t command_at; /* where the command under construction began */
    uint64_t next_number;
    uint64_t first_incomplete;
    struct pending *ring; /* at number & mask; it grows up to the window */
    uint64_t mask;
    uint64_t admitted_bytes;  /* the sum of those of the unanswered updates */
    uint32_t preface;         /* a part wants to put so many commands in front of the next update (MEMBER_PREFACE) */
    uint64_t reserved;        /* of the window, for markers: updates that are held must not keep out what ends that */
    struct outgoing *bundles; /* at place & bundles_mask */
    uint64_t bundles_mask;
    uint64_t bundles_head, bundles_tail;
    uint64_t bundles_looked; /* those before it are with the member */
    bool hand_in;            /* some bundle is not with the member, and may be given to it */
    int64_t again_at_ns;     /* hand in what the member gave back */
    int64_t retry_at_ns;     /* updates: hand in again what got no answer by then */
    int64_t retry_delay_ns;
    int64_t retried_ns;    /* when all were last handed in again for want of an answer */
    int64_t answered_ns;   /* when the group answered one of them last */
    uint64_t crowd;        /* requests that were open just before that */
    int64_t took_ns;       /* by the first one that was answered then */
    int64_t review_ns;     /* when to ask again which requests are patient; INT64_MAX: none is */
    uint64_t failed_count; /* failed requests that keep their place in the window behind a patient one */
    struct postponed_reads postponed;
};

struct count_request {
    uint64_t id, cookie, index;
    int64_t deadline_ns;
    bool sent;
};

/* The requests behind WAIT (node_count.c). */
struct count_requests {
    struct count_request *list;
    uint32_t count, capacity;
    uint64_t last_id;
    bool due; /* some are not handed in */
};

/* The ticks that the node proposes for a service (node_tick.c). */
struct ticking {
    int64_t at_ns; /* when the service wants the next one, in the group's time */
    bool pending;
    uint8_t doublings;   /* of the number that are proposed together */
    int64_t again_at_ns; /* monotone: none is proposed before */
};

/* ---- checkpoints ---- */

/* A BASE is whole, as a PLAIN one is, and increments may follow it (node_increment.c). */
enum checkpoint_kind { CHECKPOINT_PLAIN, CHECKPOINT_BASE, CHECKPOINT_INCREMENT };

struct increments {
    bool is_usable; /* false: the next checkpoint is whole */
    struct checkpoint_base base;
    uint64_t data_bytes;              /* of the service, in the base */
    uint64_t last_bytes, spent_bytes; /* of the last increment on this base, and of all */
};

struct checkpointing {
    struct checkpoint_writer *writer; /* NULL: none is being written */
    enum checkpoint_kind kind;
    struct checkpoint_head head;
    struct annexing annex;
    struct buffer piece;
    size_t piece_sent;
    uint64_t began_position;          /* of the log */
    uint64_t data_bytes, added_bytes; /* of the service then, that it is to write; of the file so far */
    uint64_t lead_bytes;              /* the most by which it has been ahead of the slowest pace (node_pressure.c) */
    bool is_cramped;                  /* the memory for old versions is short, */
    int64_t cramped_ns;               /* since then, */
    uint64_t cramped_bytes;           /* when the log had grown by so much */
    bool service_open, service_done, finishing;
    int64_t next_piece_ns; /* pieces keep a distance, so that commands and the other processes get their time */
};

/* What the member was told last of the log's size. */
struct cutting {
    bool asked;    /* by node_checkpoint_ask, and the member has not heard it yet */
    uint64_t told; /* position; 0: nothing */
    int64_t told_ns;
    uint32_t failures;  /* checkpoints in a row that found no room, the last at told_ns */
    uint64_t segments;  /* of the log when its size was looked at last, */
    int64_t look_ns;    /* and when that is due again though they are as many */
    uint64_t held_from; /* as in EVENT_STORED (node_pressure.c) */
    uint64_t admitted;  /* the last position that the member stored when it was handed a bundle of this node */
};

/* LEAVE: the holder is given up, and its file too once the disk has done with it. REST: it found no room, and the
 * member hears of it a while later: it would begin anew at once. */
enum adopt_phase { ADOPT_NONE, ADOPT_FETCH, ADOPT_LEAVE, ADOPT_REST, ADOPT_SEAL, ADOPT_LOAD };

struct adopting {
    enum adopt_phase phase;
    uint32_t holders[16];
    uint32_t holder_count, holder;
    bool is_local;          /* the holder is a member at this very node, */
    uint32_t group;         /* of this group; */
    int64_t pause_until_ns; /* then pieces keep a distance, since this node may be leading that group */
    uint64_t index, digest, keep_from;
    uint64_t sealed_after;       /* the file is sealed when all records up to this one are durable */
    struct sha256_seal seal;     /* wanted; size 0: the holder is trusted */
    struct checkpoint_head head; /* of the holder's; size 0 until the first chunk is here */
    uint64_t have;               /* bytes of content received in order */
    struct buffer staged;        /* the last of them, which the writer was not ready for */
    bool fails;                  /* LEAVE: no other holder is asked */
    bool full;                   /* the disk had no room for it */
    uint64_t asked;              /* bytes asked for */
    uint64_t end;                /* of those that the writer wants in a row */
    uint64_t annex_at;           /* in the holder's content, which is sent frame by frame from there on */
    int64_t retry_at_ns;
    uint32_t retries;
    struct checkpoint_writer *writer;
    bool finish_called;
    int sealed; /* 1: durable and verified; negative: it failed */
    struct checkpoint_reader *reader;
    struct buffer front; /* part and table, collected while loading */
    uint64_t loaded;
};

/* Checkpoints that are open for those who fetch them (node_adopt.c, node_loan.h). */
struct lent_checkpoints {
    struct checkpoint_reader *reader; /* cached for those who fetch without a loan */
    uint64_t index;
    int64_t read_ns; /* when it was last read from */
    struct checkpoint_head head;
    struct loan *loans;      /* to members, the newest first */
    int64_t spares_until_ns; /* so long, new checkpoints are kept open for a member that has asked too late */
};

/* What the data directory must hold of a member (node_kept.c). */
struct kept_files {
    bool is_noted;          /* it is noted that the group has something here, */
    uint64_t checkpoint;    /* and its youngest checkpoint */
    uint64_t mended_from;   /* the log has a gap before this position, which is to go; 0: none */
    bool awaits_checkpoint; /* its youngest checkpoint was lost, and there is none since */
};

/* What time it is for a group, as this node knows it (node_time.c). */
struct agreed {
    int64_t time_ns, at_ns; /* at that monotone time */
    /* What a quorum's clocks have reached, and have not passed, less the monotone time; INT64_MIN and INT64_MAX: too
     * few are known. */
    int64_t reached_ns, behind_ns;
    uint64_t clocks_seen; /* node.clocks_changed */
};

/* ---- queued inputs ---- */

struct queued_result {
    uint64_t tag;
    uint32_t size; /* bytes follow in member.queued.results */
};

struct queued_peer {
    uint32_t node;
    enum peer_state state;
};

/* The parts that turns leave out, for the node or for one member (node_idle.c). */
struct idle_parts {
    uint32_t set;             /* a bit for each; 0: they have not been asked since they were woken */
    int64_t next_ns, poll_ns; /* their earliest deadlines */
};

struct queued_inputs {
    struct buffer results; /* RESULTs */
    struct buffer calls;   /* REQUEST_CALLs: u32 node, u32 group, u32 size, bundle */
    struct buffer to_self; /* own messages: whole, with header */
    struct queued_peer peers[64];
    uint32_t peer_count;
    bool has_state;
    struct event_state state;
    struct buffer state_part;
};

/* The command that is being executed, and its bundle. */
struct executing {
    uint64_t asked_number; /* of the command, if it is this node's own request; else 0 */
    struct voice *voice;   /* that the service gets for it; NULL: none */
    bool of_node;          /* the bundle has BUNDLE_OF_NODE */
    bool for_guest;        /* it is a guest's, which gets its answers from here */
};

/* What the kernel must know of the remote members of other nodes that are served here (remote/remote_internal.h). */
struct guest_summary {
    bool any;
    uint8_t wants; /* notices */
};

/* Of an idle group (node_rest.c). WAKES: it has not heard yet what became of its peers meanwhile. */
struct rest {
    enum { REST_AWAKE, REST_RESTS, REST_WAKES } state;
    struct member *next;     /* that is awake */
    bool calm;               /* it is, but nothing is to be done for it before an event, */
    int64_t due_ns;          /* or this time */
    bool untidy;             /* service.tidy has more to do */
    uint64_t bytes;          /* of its data, while it is calm or rests */
    uint64_t resident_bytes; /* of those, while it rests (node_resident.h) */
    uint64_t heard;          /* which nodes were, when it was last seen that it can rest */
    /* Of who orders. */
    uint64_t seen;   /* a sum that changes with any activity, */
    bool has_beaten; /* and whether a timer has fired since */
    int64_t earliest_ns;
    /* Of the others. */
    bool offered;
    uint64_t offered_index;
};

/* A group changes its members by ending one *instance* of its protocol and beginning the next (succession/). This is
 * what the kernel must know of the present one. */
struct instance {
    struct group_spec spec; /* the member's, from the first roster on; the service's always */
    uint32_t members[ROSTER_MEMBERS_MAX];
    const struct roster *roster; /* as the replicated state has it; version 0: the members have never changed */
    const uint64_t *filled;      /* the same: for each planned member, the start in which it was filled, or 0 */
    struct followers *followers; /* the same; NULL if the group has never had any */
    bool stopped;                /* the state is at the end of the instance, */
    bool closed;                 /* and what the core still delivers is dropped */
    uint64_t stop_position;      /* of the record that says so; it is not the core's */
    uint64_t begin_position;     /* of the core's BEGIN, if that was met or stored in this start */
    bool unpromised;             /* and the core had stored nothing behind it when it started */
    bool checkpoint_orphaned;    /* the core that asked for the checkpoint which is being written is gone */
    struct buffer part;          /* the protocol's part of the checkpoint that was loaded last */
};

struct member {
    struct node *node;
    const struct member_role *role;
    void *parts[PARTS_MAX]; /* their private state (node/part.h) */
    void *home; /* of the directory (node_groups.c): its block, with its specification; NULL: given by the options */
    const struct group_spec *spec;
    const struct protocol *protocol;
    const struct service *service;
    struct heap *heap, *service_heap;
    struct restoring *restoring; /* while the node's directory is opened */
    size_t refused_to_reads;     /* of heap_refused(service_heap): they leave the state as it is */
    bool admits;                 /* admit_at_one_node (capabilities.h), which each command needs */
    void *service_self;
    uint64_t seed;
    struct runner runner; /* a learner has no core */
    uint8_t *decoded;     /* MESSAGE_STRUCT_SIZE_MAX, aligned */
    uint32_t record_head_size[RECORD_TYPES_MAX];

    struct rest rest;
    struct idle_parts idle;
    bool started, touched, stepping;
    bool resume_due;        /* node_defer.c */
    uint64_t resume_number; /* of its last OP_RESUME */
    struct event_start start;
    uint64_t stored_told;
    uint64_t room_told;
    struct kept_files kept;

    struct effect_arm timers[TIMERS_MAX]; /* the runner's list */

    struct session_table sessions;
    uint64_t state_index;
    uint64_t loads_until; /* the last index that its log had at the start (node_loading.c) */
    int64_t state_time_ns;
    int64_t executed_ns; /* monotone: when it last executed updates */
    struct agreed agreed;
    struct ticking tick;
    struct service_memory *memory; /* of its service; NULL: that takes no grants */
    bool has_reports;              /* the service has something to propose through service.upkeep */
    uint64_t steps_noted;          /* of its service, by member_note_work */
    struct buffer reply;
    struct executing executing;
    struct ahead *ahead; /* NULL unless its service has executed what is delivered next (node_ahead.h) */
    struct random random;

    uint64_t view_number;
    uint64_t led_view_number; /* the latest view that had a leader, */
    uint32_t led_view_leader; /* and that leader */
    uint64_t bulk_position;   /* of a very large record that is in the log and not yet delivered, or 0 */
    int64_t view_left_ns;     /* when it last went on to a later view of PBFT (node_crowd.c) */
    uint32_t orderer;
    uint32_t own_excuses;   /* how often this node's work has excused the orderer since that was heard (node_busy.c) */
    uint64_t noticed_index; /* node_notices_behind */

    struct lane lanes[2]; /* updates, reads */
    struct count_requests counts;

    /* While a step is about a client's numbers, and not those of the lanes: set if the request is not taken. */
    bool *given_back;

    struct buffer held; /* messages and replies that wait for a position */
    size_t held_at;     /* where the first of them begins */
    struct queued_inputs queued;

    uint64_t checkpoint_index, checkpoint_digest;
    struct checkpoint_head checkpoint_head;
    struct node_saving saving;
    struct checkpointing checkpointing;
    struct increments increments;
    bool checkpoint_is_urgent;  /* another group waits for the memory that it frees */
    bool checkpoint_is_damaged; /* the youngest one; older ones then stay, however full the disk is */
    struct cutting cutting;
    struct adopting adopting;
    struct unpacking unpacking;
    struct value_files *values; /* which the part `cold` makes; NULL: all values stay in memory */
    struct lent_checkpoints lending;

    struct instance instance;
    /* A remote member that takes this node's requests while this replica is being filled, or is leaving. */
    struct member *stand_in;
    uint32_t bundle_flags; /* of this node's own bundles */
    struct guest_summary guests;
    uint8_t notices_wanted; /* by the node's doors or by guests */
    bool has_stream;        /* what it delivers can be read again (node_stream.h) */
    bool log_is_held;       /* a reader of it keeps records that the checkpoint has made needless */
    bool log_awaits_split;  /* that reader is a new shard on this node, and it is advancing */
    uint64_t passed_over;   /* commands since the start that had an index but did not execute: duplicates, mostly */
    uint64_t held_after;    /* a part holds back the deliveries behind this index, up to state_index; 0: none */
    bool releasing;         /* they are being executed now */
};

/* A message too large for one frame: one copy for all its receivers. */
struct blob {
    uint32_t users;
    uint64_t records_first, records_last; /* the positions of the records of the log that it carries, or 0 */
    size_t size;
    uint8_t bytes[];
};

/* One of them on its way to one peer. */
struct large {
    struct large *next;
    struct blob *blob;
    size_t sent;
    uint64_t stream;
};

enum peer_kind {
    PEER_KIND_NODE,     /* a node of the cluster */
    PEER_KIND_GATEWAY,  /* a gateway that the options name; also a free slot */
    PEER_KIND_ENROLLED, /* a gateway that the directory lists */
    PEER_KIND_STRANGER, /* a node of the cluster that is not in the roster here; the two only exchange rosters */
};

struct peer {
    uint32_t id; /* 0: the slot is free */
    enum peer_kind kind;
    bool follows; /* it is in the list of followers */
    bool copies;  /* it is in the list of replicas */
    bool keyed;   /* the door of proofs knows its key */
    bool connected;
    bool heard;                             /* since it was connected */
    bool is_busy;                           /* it has said so since the last turn */
    struct large *large_first, *large_last; /* these and `out` lie beside the id, as each turn looks at them */
    struct buffer out;
    size_t out_sent, large_bytes;
    uint8_t key[DIRECTORY_KEY_SIZE]; /* of who is enrolled */
    uint64_t incarnation;
    struct node_card card; /* as it greeted */
    bool anew;             /* its new life is to be told to the members */
    uint64_t since;        /* messages of earlier starts are void: it has lost its disk (of a member) */
    char client_address[64];
    char tls_address[68];
    bool plain_closed;
    bool cluster_mode; /* this and the next: node_ports.h */
    uint16_t cluster_port;
    int64_t connected_ns;
    int64_t last_heard_ns;   /* or connected */
    int64_t unread_until_ns; /* from then until this time the node was too busy to hear it (node_busy.c) */
    int64_t lost_ns;         /* when its connection was lost, or this node began without one */
    uint64_t next_stream;
    struct assembly *assembling; /* a fragmented message coming in */
    uint64_t abandoned_stream;   /* a fragmented message whose remaining fragments are ignored, or 0 */
    uint64_t dropped;
    int64_t repeats_paid_ns; /* when the repeated messages that it was sent will have had their time (node_crowd.c) */
    uint64_t unproven;       /* messages whose proof is not its */
    struct node_contact contact;
    int64_t round_trip_ns; /* 0: it is near, or has not answered yet (node_distance.c) */
    uint32_t suspicion;
    bool watched, cut_off; /* by this node's; as in node_peer_status */
    int64_t stranger_ns;   /* since when it is one */
    bool on_demand;        /* it is connected only while it is needed (node_demand.c) */
    bool up;               /* by what other nodes tell, if it is connected on demand */
    uint64_t told_start;   /* its incarnation, as others have told it since the last connection */
    int64_t needed_ns;     /* when it was needed last; 0: never */
    int64_t feeds_ns;      /* when one of the two last asked the other for the first group's commands; 0: never */
    struct buffer waiting; /* messages that wait for its connection */
};

struct input {
    struct peer *peer;
    const uint8_t *bytes;      /* header and body, if it came in one piece */
    struct assembly *assembly; /* if it came in fragments: freed after the turn */
};

/* When fragments of very large messages have arrived (node_assembly.c). */
struct bulk {
    bool came;                 /* since the last turn */
    int64_t since_ns, last_ns; /* the first one after a pause, and the latest */
};

/* Long work that explains a silence (node_busy.c). */
struct node_busy {
    bool has_news;        /* this node or a peer was busy since the last turn */
    bool has_bulk;        /* a very large message may be arriving, or such a record may be unwritten */
    int64_t look_ns;      /* when that is looked at again */
    int64_t own_since_ns; /* 0: this node was not busy */
    uint32_t record_group;
    uint64_t record_position; /* of the latest such record */
    int64_t record_since_ns, record_until_ns;
};

/* Something was late, by so much, when it came at that time. */
struct node_delay {
    int64_t late_ns, at_ns;
};
enum { NODE_DELAYS = 4 };

struct node {
    size_t answer_bytes_max; /* node_reserve_single_max */
    const struct node_options *options;
    void *parts[PARTS_MAX], *peer_parts[PARTS_MAX]; /* their private state (node/part.h) */
    struct identity identity;                       /* as it is on the disk, or will be once the node has arrived */
    bool arriving;                                  /* no member has started: node_arrive.c */
    bool lives_due;  /* the identity on the disk lacks one; its node's messages are dropped meanwhile */
    bool lives_anew; /* some peer is `anew` */
    bool begins_anew, began_torn;
    bool torn;                    /* the log's last write could not be read, and no member has started since */
    bool leaves_room;             /* a checkpoint found none, and the log leaves some for the next */
    uint64_t carried_records_max; /* a PBFT group with more behind its checkpoint takes the next (node_crowd.c) */
    int64_t carried_look_ns;      /* when that is computed again */
    uint32_t wave_groups;         /* PBFT groups that are changing their view at about the same time (node_crowd.c) */
    int64_t wave_began_ns, wave_ends_ns;
    uint32_t checkpoints_open, checkpoints_urged; /* that are being written; that members were asked for in this turn,
                                                   */
    uint64_t urged_turn;                          /* which is this one */
    uint64_t log_excess_bytes; /* so much at the end of the log waits for a checkpoint (node_pressure.c) */
    uint64_t log_proven_bytes; /* of those, the segments that records of PBFT began */
    struct {                   /* of values (memory/node_cache.c) */
        bool is_behind;        /* the writes, */
        int64_t kept_up_ns;    /* since then, */
        uint64_t log_bytes;    /* when the log had taken so much */
    } cooling;
    struct backlog { /* as it was when it was last measured (node_backlog.c) */
        uint64_t bytes, held_bytes, log_bytes;
        uint64_t admits_bytes; /* of large updates that may be under way in all groups; 0: it sets no limit */
        int64_t looked_ns;
    } backlog;
    uint64_t admitted_bytes; /* of the large updates that are under way in all groups (node_admission.c) */
    struct heap *heap;
    struct disk *disk;
    struct wal *wal;
    struct node_door doors[NODE_DOORS_MAX];
    uint8_t notices_wanted;  /* by any of them */
    uint32_t noticing_group; /* node_noticing_group */
    struct answering {
        struct lane *lane; /* NULL: the door is told nothing now */
        uint64_t number;
        const struct command *executed; /* NULL, or its command, as it was delivered a moment ago */
        /* The bundle in which a command was looked for last, by its first number; that command's number, and its
         * place. */
        const struct lane *looked_lane;
        uint64_t looked_first, looked_number;
        size_t looked_at;
    } answering;
    struct node_observer observer;
    struct node_tamper tamper;
    uint64_t incarnation;
    int64_t now_ns, wall_ns;
    struct node_delay delays[NODE_DELAYS];    /* the worst of those seen lately (node_late.c) */
    int64_t late_ns;                          /* what follows from them now */
    int64_t farthest_ns;                      /* the longest round trip to a peer (node_distance.c) */
    struct node_delay long_work;              /* the same of expensive commands */
    uint64_t clocks_changed;                  /* how often a node's wall clock was seen to have moved */
    struct member *members[NODE_MEMBERS_MAX]; /* ascending by group, but the first of the options comes first */
    uint32_t member_count;
    struct member **remotes; /* the remote members, ascending by group; remote/ makes and drops them */
    uint32_t remote_count, remote_capacity;
    const struct serving *for_gateways, *for_guests;
    struct member *awake, **awake_end; /* those that do not rest, the first one first */
    uint32_t resting_count, patrolled;
    uint64_t resting_bytes, resting_resident_bytes;
    uint8_t memory;        /* enum node_memory, as node_memory has last found it */
    bool memory_is_scarce; /* checkpoints should hurry, since old versions of the data take memory */
    int64_t patrol_ns;
    uint64_t activity; /* a sum that changes with anything that a resting member may have to hear of, */
    int64_t active_ns; /* and when it last did, or a member beside the first was awake (node_rest.c) */
    struct idle_parts idle;
    int64_t idle_until_ns;             /* then the parts are asked again, for the node and for all members */
    uint64_t idle_from_turn;           /* they are not asked before this one */
    struct member *given;              /* the block of the options' members */
    struct directory directory;        /* as noted */
    uint64_t hosting_changes;          /* how often members of it were made or dropped */
    const struct followers *followers; /* of the first group, the newest that this node knows */
    uint64_t first_from;               /* members of groups created later start as first ones (node_groups.c) */
    uint32_t *undecided; /* groups that have something on the disk, the note that listed them being lost */
    uint32_t undecided_count, undecided_capacity;
    struct node_suspended *suspended; /* node/node_suspended.h */
    uint32_t suspended_count, suspended_capacity;
    struct inventory inventory; /* as it is to be written next (node_kept.c) */
    struct inventory_file inventory_file;
    int64_t inventory_again_ns; /* when it is opened again if that failed */
    uint64_t rest_end;          /* where the log ended last, */
    int64_t rest_at_ns;         /* and from when on it is at rest there */
    bool has_damaged;           /* files were set aside, and are still there */
    char findings[NODE_FINDINGS_MAX][REASON_SIZE];
    uint32_t finding_count;
    struct peer *peers; /* the other nodes and clients: those of the options first */
    uint32_t peer_count, peer_capacity;
    uint16_t peer_places[256]; /* by the last byte of an id: where that peer probably is */
    uint64_t link_changes;
    struct input *inputs;
    uint32_t input_count, input_capacity;
    struct bulk bulk;
    struct node_busy busy;
    struct ahead *aheads[NODE_AHEAD_MAX]; /* NULL until it is needed */
    struct buffer pool[POOL_BUFFERS];
    uint32_t pool_count;
    struct buffer message; /* scratch for one outgoing message */
    bool stored_changed;   /* a log write completed since the last turn */
    int64_t write_began_ns;
    uint64_t unhurried_records; /* while the log has taken just so many, the unwritten ones are unhurried */
    int64_t unhurried_until_ns; /* they wait for another until then */
    bool writing;
    struct node_counters counters;
    bool failed;
    char failure[REASON_SIZE];
};

#endif
