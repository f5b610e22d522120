/* What a service is: a deterministic state machine that delivered commands are applied to.
 *
 * The same rules as for protocols hold for its code, but it may use IEEE double without contraction. Its answers are
 * RESP3 values; the front turns them into RESP2 where a client speaks that. Time is the time in the delivered command. */
#ifndef LOCKSTEP_CONTRACT_SERVICE_H
#define LOCKSTEP_CONTRACT_SERVICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/heap.h"
#include "contract/address.h"
#include "contract/command.h"
#include "contract/memory.h"
#include "contract/notice.h"
#include "contract/protocol.h"
#include "contract/spec.h"
#include "contract/speech.h"

struct delivery {
    bool read;       /* look, do not change */
    uint64_t index;  /* of this command; for a read, of the last one applied */
    int64_t time_ns; /* agreed wall time. A read's may be later than the last update's: it serves to print a time to
                        live, never to decide what exists */
    uint64_t random; /* reads only: for RANDOMKEY and the like */
    uint32_t origin; /* node of the session */
    uint32_t level;  /* that the group has agreed on; 0: the newest */
    bool admitted;   /* the node that took it has looked whether its own limit allows for more data; else the
                        specification's   counts (service_bytes_max) */
    bool asked_here; /* by a client of this very node: for figures alone, since it differs from member to member */
    bool unawaited;  /* no client gets the answer from this member, so a large one may be left unbuilt */
    struct command command;
};

/* A message from the service of one member to that of another; comes to the own protocol as REQUEST_CALL. */
struct service_call {
    struct address to;
    struct span bytes; /* one command, encoded; lives until the delivery is over. node/ makes a bundle of it. */
};

/* Takes lines for the operator of this node, which may hold any bytes. */
struct service_log {
    void *context;
    void (*write)(void *context, struct span line); /* may be NULL */
};

/* Counts what scripts of this node's clients call, for INFO. All functions, or none. */
struct service_tally {
    void *context;
    void (*command)(void *context, uint16_t op, bool executed, bool failed);
    void (*error)(void *context, struct span beginning); /* of one that no client is answered with */
    void (*denied)(void *context, struct span user, unsigned kind, struct span object); /* service/users/user.h */
    /* For SLOWLOG. Nothing but the call of `slow` may depend on a time. The first two may be called on any thread. */
    int64_t (*clock_ns)(void *context, uint16_t op); /* stands still for a command that is always quick */
    int64_t (*slow_ns)(void *context);               /* a command that takes so long is slow */
    void (*slow)(void *context, struct span command, int64_t took_ns);
    /* A script has used several keys that begin so (service/kv/shard/key_common.h), whoever its client was. */
    void (*keys)(void *context, struct span common);
};

struct service_out {
    struct buffer *reply; /* append exactly one RESP3 value, unless the request is held; NULL with news */
    size_t built_max;     /* this node has no memory for longer answers, so they may be left unbuilt; 0: no limit */
    int64_t tick_at_ns;   /* set to the agreed time at which a TICK is wanted, or SERVICE_NO_TICK; kept from delivery
                             to delivery, so write it only to change it */
    struct service_call *calls;
    uint32_t call_count, call_capacity;
    const struct service_log *log;     /* may be NULL */
    const struct service_tally *tally; /* may be NULL */
    const struct voice *voice;         /* for a service that hears; NULL in reads, and where the group cannot speak */
    uint8_t notices_wanted;            /* enum notices_wanted */
    struct notices notices;            /* may be set by a delivery; they live until the next */
    bool reports;                      /* there is something for `upkeep` to say */
    bool needs_voice;                  /* it speaks on demand, and this is a demand */
    bool departed;                     /* this member's state is not that of the majority */
};
#define SERVICE_NO_TICK INT64_MAX

/* The answer, which is no RESP, to a command that cannot be executed yet and has changed nothing: its front hands it in
 * again. Until the next OP_RESUME of that node the service defers all its updates that must not overtake another. */
#define SERVICE_DEFERRED "?deferred"

/* Answers of up to this size are kept for a repeated request, so every member builds them. A longer one that a member
 * has not built is replaced by SERVICE_UNBUILT there, which is never kept. */
enum { SERVICE_ANSWER_KEPT_MAX = 65536 };
#define SERVICE_UNBUILT                                                                                                \
    "-ERR the command was executed, but its answer is larger than the node's memory for clients allows, and was "      \
    "dropped; ask for less at once\r\n"

static inline bool service_left_unbuilt(struct span answer)
{
    return answer.size == sizeof SERVICE_UNBUILT - 1 && span_equal(answer, span_string(SERVICE_UNBUILT));
}

/* The command that the node whose member orders proposes when a tick is due; it has no arguments. Its answer goes
 * nowhere. Op numbers below 16 belong to the contract. LEVEL (u32) raises the group's level; node/ executes it, and no
 * service hears of it, nor of those behind it (node/speech/speech_internal.h). */
enum {
    OP_TICK = 1,
    OP_LEVEL,
    OP_FROM,
    OP_ENDED,
    OP_GONE,
    OP_CALL,
    OP_ANSWER,
    OP_DOUBT,
    OP_PLAN,
    OP_READY,
    OP_STOP,
    OP_LEAVE,
    OP_MARKER,
    OP_RESUME, /* is for the service again */
    OP_SCRUB,  /* is not */
    OP_SERVICE_FIRST = 16
};

struct database_figures {
    uint64_t keys, expiring; /* all, and those that have a deadline */
    int64_t left_ms;         /* that these have left on average, from a sample */
};
enum { SERVICE_DATABASES_MAX = 16 };

/* The commands of clients that this copy has executed, also within scripts and transactions. */
struct service_commands {
    uint64_t updates, reads;
};

/* service/kv/kv_import.h */
enum import_state {
    IMPORT_NONE,
    IMPORT_UNDER_WAY,
    IMPORT_LEFT_BY_1_0, /* its keys are served, with deadlines that are 500 years late */
};

/* What a node tells of its copy for INFO. No part of the state: they begin at 0 with the node. */
struct service_figures {
    uint64_t scripts;      /* that are stored */
    uint64_t script_bytes; /* that Lua held at the end of the last one */
    uint64_t awaited;      /* keys that clients of any node wait for, */
    uint64_t needed;       /* and those whose deletion would end that */
    uint64_t hits, misses; /* keys that this node's clients looked for, and found or not */
    uint64_t evicted;
    uint64_t expired;          /* keys removed because their time was over */
    uint64_t changes;          /* commands that changed keys since the last checkpoint */
    uint64_t discarded, freed; /* large values and flushed databases that are freed piece by piece, and that were */
    uint32_t hidden_by;        /* a group whose prefix hides keys of this one, or 0 */
    enum import_state import;
    struct service_commands commands;
    struct database_figures databases[SERVICE_DATABASES_MAX];
};

enum { SERVICE_FORESEEN = 64 };

/* A place in a service's state, which means the same on all members. All zeros is the beginning. */
struct service_place {
    uint32_t table;
    uint64_t position, offset;
    bool by_hashes; /* from LEVEL_PLACES on: the digest is one that needs few cold values */
};

/* A part of the state, from some place on. */
struct service_slice {
    uint64_t digest;
    uint64_t bytes; /* that it has cost to look at */
    bool is_last;
    bool is_unknown;           /* since a cold value is damaged; the rest means nothing then */
    struct service_place next; /* where the next slice begins, unless this is the last */
};

/* A command that a service declares for itself. Those of the keyspace are in service/commands.def instead. */
struct service_command {
    const char *name; /* in upper case */
    uint16_t op;
    uint8_t arguments, optional; /* how many it needs, and how many more it allows */
    bool read;
    /* The RESP front accepts it if its first argument is a key of a group with this service. The op must have an entry
     * in service/commands.def, which gives the keys, the permissions and the name in statistics. */
    bool for_resp;
};

/* Finds a name, in any case, in a list that ends with a NULL name. NULL if it is not there or `list` is NULL. */
const struct service_command *service_command_find(const struct service_command *list, struct span name);

static inline bool service_command_takes(const struct service_command *command, uint32_t count)
{
    return count >= command->arguments && count - command->arguments <= command->optional;
}

struct service {
    const char *name;
    const struct service_command *commands; /* ends with a NULL name; may be NULL */
    enum order needs_order;                 /* ORDER_TOTAL: it needs one log (traits.h) */
    bool needs_atomic;
    bool needs_durable;
    enum reads_manner needs_reads; /* READS_WITH_BYTES: it has no state, since the protocol keeps the data */

    void *(*create)(struct heap *heap, const struct group_spec *spec);
    /* Called once on each member that starts for the first time, so that it may make the first calls; may be NULL. */
    void (*start)(void *self, uint32_t self_node, struct service_out *out);
    void (*deliver)(void *self, const struct delivery *delivery, struct service_out *out);
    /* The first SERVICE_FORESEEN of these commands are likely to come next: it may fetch memory, and changes nothing.
     * May be NULL. */
    void (*foresee)(const void *self, struct span commands);
    /* Tells the door which cold values that command is likely to read (contract/cold.h). It changes nothing, and a
     * wrong guess costs only time. May be NULL. */
    void (*probe)(const void *self, const struct command *command);
    /* True: if that command is delivered next, and names no connection, no calls are made, and of the voice only `hold`
     * and `listen` are used. Then it may be delivered on another thread. NULL: none may. */
    bool (*keeps_quiet)(const void *self, const struct command *command);
    /* Of a service that speaks (contract/speech.h); else NULL. */
    void (*hear)(void *self, const struct news *news, struct service_out *out);
    /* It speaks from LEVEL_TYPES on, and has neither voice nor news before the first request that names its connection:
     * a group that never gets one pays nothing. */
    bool speaks_on_demand;
    /* A node that is silent, but still connected, stays in its view for at least so long. */
    int64_t pause_ns;

    /* A checkpoint of the state as of checkpoint_begin, written piece by piece while deliveries go on: node/ calls
     * checkpoint_next until it returns false, each call appends some bytes (about `bytes` of them) to `out`; a piece
     * is never split. checkpoint_end is called in any case, finished or given up. */
    void (*checkpoint_begin)(void *self);
    bool (*checkpoint_next)(void *self, struct buffer *out, size_t bytes);
    void (*checkpoint_end)(void *self);

    /* Of a service that can write only what has changed; else all three are NULL. The first two stand in the place of
     * checkpoint_begin. A *base* has the usual format, but its bytes may differ between members. The service notes what
     * changes from then on, until the next base or a restore (false: it cannot, and this is a plain checkpoint). An
     * *increment* has what changed since the base. It is restored from its own bytes, then a u64 and so many bytes to
     * pass over, then the bytes of the base.
     * `unchanged_bytes` is about how much of bytes_used an increment would leave to the base now. */
    bool (*checkpoint_begin_base)(void *self);
    void (*checkpoint_begin_increment)(void *self);
    uint64_t (*unchanged_bytes)(const void *self);

    /* The other way: restore_begin empties the service, restore_next takes any run of whole pieces' bytes in order
     * (split anywhere; the service keeps what is incomplete), restore_end says that all is there. False: malformed. */
    void (*restore_begin)(void *self);
    bool (*restore_next)(void *self, struct span bytes);
    bool (*restore_end)(void *self);

    /* A digest of the whole state, equal on members that applied the same; cost grows with the state. */
    uint64_t (*digest)(void *self);
    /* The same of about `bytes` of the state from any place on, at a cost that does not depend on the rest. Members of
     * different builds compare it, so it may change only with a level. NULL: the members are not compared. */
    struct service_slice (*slice)(void *self, struct service_place from, uint64_t bytes);

    /* Bytes and items, for INFO and for limits. */
    uint64_t (*bytes_used)(const void *self);
    uint64_t (*item_count)(const void *self);
    /* NULL: it has none. */
    void (*figures)(const void *self, struct service_figures *out);
    /* That one of the figures, at no cost. May be NULL. */
    struct service_commands (*executed)(const void *self);
    /* Of a service that keeps users (service/users/kv_users.h); else NULL. Asked each turn. */
    uint64_t (*users_version)(void *self);
    /* Once a turn: a little work that changes nothing of the state, such as freeing memory. True: there is more. May
     * be NULL. */
    bool (*tidy)(void *self);

    /* Of a service that can evict; else NULL. Has it something to evict now? */
    bool (*evicts)(const void *self);
    /* Appends the command with which this member tells the others of its reads, and asks that all evict down to
     * `bytes_max`. False when `out` is full. */
    bool (*upkeep)(void *self, uint64_t bytes_max, struct buffer *out);

    /* Of a service whose data is bounded by grants (memory.h); else NULL. The result lives as long as the service. */
    struct service_memory *(*memory)(void *self);
    /* Appends the command that makes a grant of this node. False when `out` is full. */
    bool (*grant)(const struct memory_grant *grant, struct buffer *out);
};

#endif
