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
 * call front_wake. Every turn visits a part without `is_idle`. */
#ifndef LOCKSTEP_FRONT_RESP_CORE_PART_H
#define LOCKSTEP_FRONT_RESP_CORE_PART_H

#include "front/resp/core/connection.h"
#include "front/resp/part_list.h"

/* What became of a command. */
enum front_outcome {
    FRONT_DONE,   /* it has its answer or its slot */
    FRONT_STALL,  /* it must be tried again: connection->stall says why */
    FRONT_PASSED, /* only from a part's function: the part has left the command to the others */
};

struct front_call;
typedef void front_plain(struct front_call *call, struct buffer *reply);
typedef enum front_outcome front_control(struct front_call *call);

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
    CONNECTION_MADE,       /* its state is zeroed */
    CONNECTION_ACCEPTED,   /* it has its addresses, and counts as a client */
    CONNECTION_EMBEDDED,   /* connection_embed */
    CONNECTION_REFUSED,    /* one of its commands was refused before it was executed */
    CONNECTION_ANSWERED,   /* its oldest request was answered; only for a connection with a listener */
    CONNECTION_HAS_MEMORY, /* it has waited for the reserve, and is served now */
    CONNECTION_BROKEN,     /* it takes and sends nothing more */
    CONNECTION_FREED,
    CONNECTION_MOMENTS,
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
    /* True: a connection with STALL_ADMISSION must wait on, although the node would take its update. */
    bool (*holds_update)(const struct connection *connection);

    /* These three see each command that cannot go straight to its group, until one of them returns something other than
     * FRONT_PASSED. `admit` refuses or delays a command that the connection may not give now. `take` claims one for an
     * open transaction. `route` sends it another way than the command table says. */
    front_control *admit, *take, *route;
    /* Sees a command that the table does not have. front->value holds the error, which it may improve. */
    front_control *unknown;
    /* Turns the node's answer into the client's, if the slot has a meaning that the part has given it. `value` is the
     * answer as a RESP3 value, and is returned for other meanings. */
    struct span (*hear)(struct connection *connection, const struct slot *slot, const struct answer *answer,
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
    uint32_t in_phase[FRONT_PHASES], at_moment[CONNECTION_MOMENTS], with_deadline, with_sleep;
    struct node_news seen;                  /* when the last turn began */
    int64_t wake_ns;                        /* no sleeping part has work before then */
    int64_t sleepers_next_ns;               /* the earliest `next_ns` of the sleeping parts */
    int64_t kept_next_ns[FRONT_PART_COUNT]; /* of each, when it fell asleep */
    /* Their states lie behind struct front and struct connection. */
    uint32_t front_offsets[FRONT_PART_COUNT], connection_offsets[FRONT_PART_COUNT];
    uint32_t connection_size;
};
_Static_assert(FRONT_PART_COUNT < 32, "a set of parts fits 32 bits");

#endif
