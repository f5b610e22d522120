/* The contract between the RESP front's core and its parts.
 *
 * The core (this folder) parses commands, keeps connections and the order of their replies, divides the reserve, and
 * submits commands to the node. Every other feature is a *part*: a folder with private state, one struct front_part,
 * and one line in part_list.h. Parts are called in the order of that list, and any function may be NULL. Like the core,
 * a part does no I/O of its own.
 *
 * A part with `is_idle` *sleeps* if that is true at the end of a turn: later turns do not visit it, and the core keeps
 * its `next_ns` and `look_ns`. All parts wake when one of those times comes, when something in struct node_news
 * changes, and when one of the front's own parameters is set. Whatever else gives a part work or changes its times must
 * call front_wake. Every turn visits a part without `is_idle`.
 *
 * A part *attends* to the commands that it must see: those with certain ops, those of one connection, or all. For each
 * command, one word has a bit for each part that attends to it. If the word is zero, the command goes straight to its
 * group. Otherwise it passes the *gates* of those parts. A part calls connection_attend or front_attend when it gets a
 * reason to attend, and the core clears the bit when the reason is gone. All parts attend to the front's own commands
 * and to those of operators, so a gate must let pass whatever does not concern it. */
#ifndef LOCKSTEP_FRONT_RESP_CORE_PART_H
#define LOCKSTEP_FRONT_RESP_CORE_PART_H

#include "front/resp/core/connection.h"
#include "front/resp/part_list.h"
#include "service/commands.h"

/* What became of a command. */
enum front_outcome {
    FRONT_DONE,   /* it has its answer or its slot */
    FRONT_STALL,  /* it must be tried again: connection->stall says why */
    FRONT_PASSED, /* only from a gate: the part has left the command to the others */
    FRONT_BESIDE, /* only from GATE_BEHIND: it may be submitted beside its connection's unanswered requests */
};

struct front_call;
typedef void front_plain(struct front_call *call, struct buffer *reply);
typedef enum front_outcome front_control(struct front_call *call);

/* The gates on a command's way, in their order. At each, the parts see it until one does not answer FRONT_PASSED. */
enum front_gate {
    GATE_RESUME,  /* its errand goes on (front_errand.h), so it skips the next four gates */
    GATE_UNKNOWN, /* the table does not have it. front->value holds the error, which a part may improve */
    GATE_ADMIT,   /* refuses or delays a command that the connection may not give now */
    GATE_TAKE,    /* claims it for an open transaction */
    GATE_ROUTE,   /* sends it another way than the command table says */
    /* Only commands of the service get further. All parts see GATE_NO_GROUP and GATE_BEHIND, attending or not. */
    GATE_NO_GROUP, /* no one group that this node can ask has its keys, so it is about to be refused */
    GATE_GROUP,    /* call->group is known. A part may find that more groups are needed, or hold it back */
    GATE_DIVERT,   /* a part may execute it in its own way */
    GATE_BEHIND,   /* it would have to wait for its connection's earlier requests, or for room at the node */
    GATE_SUBMIT,   /* it is about to be submitted, and call->size is known */
    FRONT_GATES,
};

/* When a part hears an answer of the node that is not plain. True ends the stage, and is explained with it. */
enum answer_stage {
    ANSWER_ARRIVES, /* `sequence` is the connection's tail if the request has no slot any more */
    ANSWER_DOUBTED, /* it may be no final one. True: the part keeps the request, and the client hears nothing yet */
    ANSWER_FINAL,   /* its op takes long (front_takes_long) */
    ANSWER_LEAVES,  /* True: the part answers the slot itself */
    ANSWER_STAGES,
};
typedef bool front_hearing(struct connection *connection, uint32_t sequence, const struct answer *answer);

/* The phases of a turn, in their order. */
enum front_phase {
    PHASE_LOOKS, /* the time is set, and parts note what has changed at the node */
    PHASE_ASKS,  /* requests that are made now go before those of clients */
    /* Here the core resumes the requests that are parked or wait for the reserve. */
    PHASE_SUBMITS,
    /* Here the connections that had stalled go on with their input. */
    PHASE_ENDS,
    FRONT_PHASES,
};

/* When a part is called for one connection. */
enum connection_moment {
    CONNECTION_MADE,               /* its state is zeroed */
    CONNECTION_ACCEPTED,           /* it has its addresses, and counts as a client */
    CONNECTION_EMBEDDED,           /* connection_embed */
    CONNECTION_REFUSED,            /* one of its commands was refused before it was executed */
    CONNECTION_RECEIVED,           /* input has been executed; only for parts that are awake */
    CONNECTION_STALLED,            /* its input waits, or has grown while it waits */
    CONNECTION_DEFERS,             /* the node has answered one of its requests, and others are deferred */
    CONNECTION_ANSWERED,           /* its oldest request was answered; only for a connection with a listener */
    CONNECTION_HAS_MEMORY,         /* it has waited for the reserve, and is served now */
    CONNECTION_UNKNOWN_SUBSCRIBER, /* it must stall until `default` has been told the subscriptions that it has */
    CONNECTION_BROKEN,             /* it takes and sends nothing more */
    CONNECTION_FREED,
    CONNECTION_MOMENTS,
};

/* One attempt to execute a command. */
struct front_attempt {
    bool done;      /* it has not stalled */
    bool submitted; /* a request has gone to the node */
    bool failed;    /* an error was answered */
};

struct front_part {
    const char *name;
    size_t front_size, connection_size; /* of its state, which begins as zeros */

    /* False: there is no memory. `free` is called even then, after all connections have been freed. */
    bool (*init)(struct front *front);
    void (*free)(struct front *front);

    void (*turn[FRONT_PHASES])(struct front *front);
    /* When it needs a turn at the latest; INT64_MAX: it needs none. */
    int64_t (*next_ns)(const struct front *front);
    /* True: it has no work before `next_ns` and `look_ns`. */
    bool (*is_idle)(const struct front *front);
    /* From then on it has work, which can wait until a turn takes place for another reason. */
    int64_t (*look_ns)(const struct front *front);

    void (*on_connection[CONNECTION_MOMENTS])(struct connection *connection);
    /* Bytes of heap that it holds for the connection, beside its state. */
    size_t (*connection_bytes)(const struct connection *connection);

    /* Must it see all commands with that op (this is asked once), all of that connection, or all? */
    bool (*attends_op)(const struct command_spec *spec);
    bool (*attends_connection)(const struct connection *connection);
    bool (*attends_all)(const struct front *front);
    front_control *gate[FRONT_GATES];
    /* After each attempt to execute a command to which it attends. */
    void (*attempted)(const struct front_call *call, const struct front_attempt *attempt);
    /* `input` begins with the next SERVICE_FORESEEN commands of a connection to which it attends. */
    void (*foresee)(struct connection *connection, struct span input);
    /* True: that command, which may be NULL, need not wait at the connection's barrier. */
    bool (*lifts_barrier)(struct connection *connection, const struct command_spec *spec);
    /* Flags (enum kv_flag) for a command of a connection without a socket. */
    uint16_t (*flags_of)(const struct front_call *call);
    /* Would it execute that CONFIG SET without an error? Lower parts must know before they act on their share of it. */
    bool (*takes_config)(const struct front_call *call);
    /* True: it has answered an errand's read without asking the group. */
    bool (*reads_here)(struct connection *connection, uint32_t group, struct span command, struct buffer *reply);

    front_hearing *hear[ANSWER_STAGES];
    /* Hears the answer to a request that was made with access/ask.h. */
    void (*hear_ask)(struct front *front, uint64_t cookie, const struct answer *answer);
    /* NULL, or the error reply that the client gets although the group has said OK. Only if the op takes long. */
    const char *(*objection)(struct front *front, uint16_t op);
    /* Turns the node's answer into the client's, if the slot has a meaning that the part has given it. `value` is the
     * answer as a RESP3 value, and is returned for other meanings. */
    struct span (*interpret)(struct connection *connection, const struct slot *slot, const struct answer *answer,
                             struct span value);
};

/* What sleeping parts watch at the node. All of it changes seldom. */
struct node_news {
    uint64_t group_changes, roster_changes, routes_version;
    uint64_t users_version; /* UINT64_MAX: the node has no copy of them */
    int64_t shard_leader_changed_ns;
};

/* What a front knows of its parts. In a set of parts, each has the bit of its number. */
struct front_parts {
    /* Parts use the files of the core that call them, so those find them here, and not by their names. */
    const struct front_part *const *list;
    uint32_t awake;
    uint32_t attending; /* to all commands */
    /* Those that have a certain function: */
    uint32_t in_phase[FRONT_PHASES], at_moment[CONNECTION_MOMENTS], at_gate[FRONT_GATES], at_stage[ANSWER_STAGES];
    uint32_t with_deadline, with_sleep, with_attempted, with_foresee, with_barrier, with_hear_ask, with_objection;
    struct node_news seen;                  /* when the last turn began */
    int64_t wake_ns;                        /* no sleeping part has work before then */
    int64_t sleepers_next_ns;               /* the earliest `next_ns` of the sleeping parts */
    int64_t kept_next_ns[FRONT_PART_COUNT]; /* of each, when it fell asleep */
    /* Their states lie behind struct front and struct connection. */
    uint32_t front_offsets[FRONT_PART_COUNT], connection_offsets[FRONT_PART_COUNT];
    uint32_t connection_size;
    uint32_t attending_op[OP_END];
};
enum { FRONT_PARTS_ALL = (1U << FRONT_PART_COUNT) - 1 };
_Static_assert(FRONT_PART_COUNT < 32, "a set of parts fits 32 bits");

/* Runs the statement for each `part` of a set, which has `part_bit` in it, in the order of the list. */
#define FOR_FRONT_PARTS_IN(front, set, statement)                                                                      \
    do {                                                                                                               \
        for (uint32_t parts_left = (set); parts_left != 0; parts_left &= parts_left - 1) {                             \
            const struct front_part *part = (front)->parts.list[__builtin_ctz(parts_left)];                            \
            [[maybe_unused]] uint32_t part_bit = parts_left & -parts_left;                                             \
            statement;                                                                                                 \
        }                                                                                                              \
    } while (0)

#endif
