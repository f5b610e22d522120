/* The contract between a node's kernel and its parts.
 *
 * The kernel (kernel/) hosts the members of groups: it steps them, interprets their effects, executes their commands
 * and writes their checkpoints. Every other feature of a node is a *part*: a folder with private state, one struct
 * node_part, and one line in part_list.h. The kernel calls a part only through that struct (kernel/node_parts.h). A
 * part may call the kernel, and the parts that the table in ARCHITECTURE.md lists for it.
 *
 * Parts are called in the order of the list. Any function may be NULL. Like the kernel, a part does no I/O of its own
 * and reads no clock, so the simulator runs it unchanged. */
#ifndef LOCKSTEP_NODE_PART_H
#define LOCKSTEP_NODE_PART_H

#include "node/kernel/node_internal.h"
#include "node/part_list.h"

struct opening;
struct restoring;

/* When a part is called for the node as a whole. */
enum node_moment {
    NODE_MADE,    /* its state is zeroed, and there are no members yet */
    NODE_CLOSING, /* close your files and free your regions; other memory goes with the node's heap */
    /* The phases of a turn, in their order. */
    TURN_BEGINS,
    TURN_ARRIVING,  /* only while the node has not found its cluster; the turn then ends here */
    TURN_HOSTING,   /* members may be made and dropped */
    TURN_RECEIVED,  /* the turn's messages have been handed in, and no timer has fired yet */
    TURN_DELIVERED, /* all members have had their steps */
    TURN_RECORDING, /* what has changed may be written to the data directory */
    TURN_ENDS,
    NODE_MOMENTS,
};

/* When a part is called for one member. */
enum member_moment {
    MEMBER_MADE,    /* its state is zeroed, and its service exists */
    MEMBER_DEPARTS, /* its group is about to leave the node, and its requests are still open */
    MEMBER_DROPPED, /* its group has left the node, and its requests have been answered */
    MEMBER_FREED,
    /* The phases of a turn, in their order. A resting member has none. */
    MEMBER_UNSTARTED, /* it is about to get START, unless a part starts it now */
    MEMBER_PROPOSES,  /* requests that are made now join this turn's batch */
    MEMBER_REQUESTED, /* the node's own requests have been handed in */
    MEMBER_STEPPED,
    MEMBER_TURN_ENDS,
    /* What happens to it. */
    MEMBER_STARTS,       /* member.start may still be changed */
    MEMBER_VIEW_CHANGED, /* it has another leader, or none */
    MEMBER_PEER_CHANGED, /* a connection to another member is up, or lost */
    MEMBER_BATCH_CLOSED, /* the next request begins a new batch */
    MEMBER_PREFACE,      /* an update is about to be laid out, and lane.preface is not 0 */
    MEMBER_NEEDS_VOICE,  /* the command that is being executed has asked for one (contract/speech.h) */
    MEMBER_OVERTAKEN,    /* its sessions know a later start of this node than the present one */
    MEMBER_SAVE_BEGUN,   /* of a checkpoint */
    MEMBER_SAVED,        /* the checkpoint is durable */
    MEMBER_LOADING,      /* its service has taken a piece of a checkpoint, or is to give one outside of any turn */
    MEMBER_TIDYING,      /* it is at a node without turns, and should do now what those would */
    MEMBER_REPLACED,     /* its whole state has been replaced, and a part may now give it another role */
    MEMBER_LOADED,       /* its state is that of a checkpoint, its own or another member's */
    MEMBER_ADOPTED,      /* after MEMBER_LOADED, if the checkpoint was another member's */
    MEMBER_ADOPT_FAILED,
    MEMBER_DIVIDED, /* its state has become that of an heir, which must forget what belongs to the parent */
    MEMBER_MOMENTS,
};

/* When a part is called for one peer. */
enum peer_moment {
    PEER_ON_CONNECTION, /* a connection to it is up */
    PEER_ON_GREETING,   /* the same, once it is known to belong to the cluster or to be one of its gateways */
    PEER_ON_SEAT,       /* it has become a node of the cluster */
    PEER_MOMENTS,
};

/* What a part may need for a member, apart from its deadlines. The kernel takes each to imply those behind it. */
enum member_need {
    NEEDS_TURN_NOW,   /* the host must not sleep */
    NEEDS_EVERY_TURN, /* no turn may pass the member over */
    NEEDS_WAKING,     /* its group must wake, if it rests */
    NEEDS_NO_REST,    /* its group must not begin to rest */
    MEMBER_NEEDS,
};

/* What a part says of its work in the turns to come. Any other value is a time, until which it is idle. */
#define PART_IDLE INT64_MAX   /* it has none before its deadline, unless node_wake_parts is called */
#define PART_BUSY 0           /* it has some, which may give other parts work too */
#define PART_STEADY INT64_MIN /* it may have some in any turn, and calls node_wake_parts if that concerns others */

/* How a member is about to lose the beginning of its stream (node_stream.h) from the disk. */
enum stream_loss {
    STREAM_CUT,      /* by the checkpoint that it has written */
    STREAM_REPLACED, /* by one that it is to adopt, as a learner */
    STREAM_DROPPED,  /* with its group */
};

#define MESSAGE_BIT(type) (UINT64_C(1) << (type))

enum { COMMAND_SAMPLING = 17 }; /* a prime, so that it falls in step with few pipelines */

struct node_part {
    const char *name;
    /* The kernel keeps that many bytes for each node, member and peer, zeroed at first. Only the part looks at them. */
    size_t node_state_size, member_state_size, peer_state_size;
    /* The part's invariants, which the simulator checks after each turn. Returns NULL if they hold, or else a literal
     * that names the one that is broken. */
    const char *(*check)(struct node *node);
    /* The rules that the laboratory can switch off (contract/rules.h); the list ends with NULL. */
    const char *const *rules;
    /* The same for each member that is awake and has a whole state. It may keep what it saw, to compare the next. */
    const char *(*member_check)(struct member *member);

    void (*on_node[NODE_MOMENTS])(struct node *node);
    void (*on_member[MEMBER_MOMENTS])(struct member *member);
    void (*on_peer[PEER_MOMENTS])(struct node *node, struct peer *peer);

    /* ---- Scheduling. A part that acts in a turn must say when it needs the next one. ---- */

    /* Deadlines, in monotonic time; INT64_MAX means none. A group does not rest while its member has one. */
    int64_t (*next_ns)(const struct node *node);
    int64_t (*member_next_ns)(const struct member *member);
    /* The deadline of periodic work that may be left undone while the group rests. */
    int64_t (*member_poll_ns)(const struct member *member);
    bool (*wants_turn)(const struct node *node);
    bool (*busy[MEMBER_NEEDS])(const struct member *member);
    /* While a part is idle, turns leave out its phases and keep its deadlines (kernel/node_idle.c). The kernel wakes
     * all parts for any moment that is no phase of a turn or a batch, and for receive, peer_hint, execute,
     * disk_complete and a message that is not admitted. Whoever else gives an idle part work, or moves its deadline,
     * must call node_wake_parts. NULL stands for PART_STEADY. */
    int64_t (*idle_until_ns)(const struct node *node);
    int64_t (*member_idle_until_ns)(const struct member *member);

    /* ---- Messages between nodes (HEADER_NODE). ---- */

    /* Sets of types, made with MESSAGE_BIT. No two parts receive the same type. */
    uint64_t messages;
    uint64_t messages_of_gateways; /* those that it takes from gateways and strangers too */
    uint64_t messages_unproven;    /* those that do not count as a sign of life between a gateway and a member */
    uint64_t messages_routine;     /* those for which the kernel wakes no part; `receive` does where it must */
    void (*receive)(struct node *node, struct peer *from, const struct header *header, struct span body);
    /* Asked before a member gets a message of its protocol or of a gateway; `from` is NULL for its own. False: the part
     * has kept or rejected it. */
    bool (*admits)(struct member *member, struct peer *from, const struct header *header, const uint8_t *bytes);
    /* May add to the header of a message of the member's protocol. */
    void (*stamps)(const struct member *member, struct header *header);
    /* A connection is up or lost, or the failure detector has changed its opinion of the peer. */
    void (*peer_hint)(struct node *node, uint32_t peer, enum peer_state state);

    /* ---- Ordered commands. These must do the same at every member. ---- */

    /* The part executes these operations (contract/command.h), and answers in member.reply. False: the command is not
     * for it after all, and goes to the service. */
    uint16_t op_first, op_last;
    bool (*execute)(struct member *member, const struct delivery *delivery);
    /* Sees a delivery before it is executed. True: the part has taken it, and executes it itself, now or later. */
    bool (*before_deliver)(struct member *member, const struct effect_deliver *deliver, struct span bundle);
    /* Sees each update of that incarnation's session. True: the part has executed it, by member_execute or otherwise.
     */
    bool (*around_command)(struct member *member, const struct delivery *delivery, uint64_t incarnation);
    /* A bundle of updates has been executed, or taken by before_deliver. */
    void (*after_bundle)(struct member *member, const struct effect_deliver *deliver);
    /* Sees one in COMMAND_SAMPLING of the updates that the member executes, and of the reads that it is asked for. */
    void (*samples)(struct member *member, struct span command, bool read);
    /* True if a part must see the commands of that bundle, so that no thread may execute them ahead (node_ahead.h).
     * With NULL it is asked for all bundles. Threads call it, so it only reads. */
    bool (*blocks_ahead)(const struct member *member, const struct bundle *bundle);

    /* ---- Commands that are likely to be executed soon. Nothing that a client can see may depend on these. ---- */

    /* The member has stored a record that ends in these bytes, which may be a bundle. They have not been checked. */
    void (*stores)(struct member *member, struct span bulk);
    /* A command has waited for a cold value, and these come next. */
    void (*has_waited)(struct member *member, struct span commands);

    /* ---- Replicated state, which is a section of each checkpoint. ---- */

    /* Appends the section. False: no memory. */
    bool (*save)(const struct member *member, struct buffer *out);
    /* Takes the section from the front of `rest`; an older checkpoint may lack it. False: it is malformed. */
    bool (*load)(struct member *member, struct span *rest);
    /* Mixes that state into a digest. */
    uint64_t (*digest)(const struct member *member, uint64_t digest);

    /* ---- The data directory. ---- */

    /* Opens it, and has node_restore restore the members. 0, or an error with a sentence in opening.why. */
    int (*open)(struct opening *opening);
    /* While a member is restored: after its checkpoint, for each record of RECORD_SLOT_OWN, and after the log. False:
     * the record is not the part's, or is malformed; at the end, something that the member had is lost. */
    void (*restore_begin)(struct restoring *restoring, bool has_checkpoint);
    bool (*restore_record)(struct member *member, const struct wal_found *record);
    bool (*restore_end)(struct member *member);
    /* A write of a checkpoint has completed, and the token is without its owner; or one of a value file has. */
    void (*disk_complete)(struct node *node, uint64_t token, int status);

    /* ---- What the kernel needs, and one part supplies. ---- */

    /* Sets the bounds of member.agreed after node.clocks_changed has risen. */
    void (*bound_time)(struct member *member);
    /* How much longer the member should wait for signs of life (event.late_ns). */
    int64_t (*patience_ns)(const struct member *member);
    /* The newest roster of a group that the node has heard of; NULL if the members have never changed. */
    const struct roster *(*roster)(const struct node *node, uint32_t group);
    /* How much of the member's data another group here has too, for a while. Only that group's copy counts as data. */
    uint64_t (*duplicate_bytes)(const struct member *member);
    /* How much of it is on its way to or from another group. That does not count against maxmemory. */
    uint64_t (*moving_bytes)(const struct member *member);
    /* True while another group depends on this member's last checkpoint, and on its being where it is. The second must
     * be a function of the replicated state. */
    bool (*forbids_checkpoint)(struct member *member);
    bool (*forbids_stop)(const struct member *member);
    /* True: that must wait, and the part is asked again soon. After false it happens. */
    bool (*keeps_stream)(struct member *member, enum stream_loss loss);
    /* True if there is no room for a request under that number, which names no hosted group. */
    bool (*is_full)(const struct node *node, uint32_t group);
    /* The voice that the member's service gets for each update, or NULL. Threads call its `watches`. */
    const struct voice *(*voice_of)(const struct member *member);
    /* The answer to a request that is tied to a connection; and the cookie under which its front waits for that. */
    void (*tie_answered)(struct member *member, uint64_t connection, const struct answer *answer);
    uint64_t (*tie_cookie)(const struct member *member, uint64_t connection);
    /* Makes the remote member that requests for that group need. False: this node cannot send any to the group. */
    bool (*reach)(struct node *node, uint32_t group);
};

#define PART_DECLARE(name) extern const struct node_part name##_part;
NODE_PARTS(PART_DECLARE)
#undef PART_DECLARE

#define PART_PLACE(name) PART_##name,
enum part_place { NODE_PARTS(PART_PLACE) PART_COUNT };
#undef PART_PLACE
_Static_assert((int)PART_COUNT <= (int)PARTS_MAX, "raise PARTS_MAX in node_state.h");

/* A part finds its state at node->parts[PART_name] and member->parts[PART_name], and that of a peer by this. */
static inline void *peer_part_state(const struct node *node, const struct peer *peer, enum part_place place,
                                    size_t size)
{
    return (char *)node->peer_parts[place] + size * (size_t)(peer - node->peers);
}

#endif
