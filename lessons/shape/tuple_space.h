/* A shared data space: Linda's tuple space (Gelernter 1985; Tanenbaum and van Steen, section 2.1).
 *
 * A tuple has two fields. OUT adds one, RD returns the oldest that matches a template, and IN also removes it. In a
 * template `?` matches any field. Nobody names a receiver, and a tuple outlives its writer.
 *
 * The server stores the tuples together with its last answer to each member, so a repeated request executes once. An RD
 * or IN that finds nothing waits there, and waiters are served in the order of their arrival. The client repeats its
 * request meanwhile, and after `patience` repetitions marks it as the last, which is answered with NONE if need be. A
 * waiter that is not repeated for three ticks is forgotten.
 *
 * Invariants.
 *   TS-1   no tuple is taken twice.
 *   TS-2   what RD and IN return was written by an OUT, and matches their template.
 *   TS-3   one IN removes at most one tuple.
 *   TS-4   nobody waits while a tuple matches.
 *
 * Deviations. Linda's IN waits for ever. The space is not replicated. A tuple that is removed for a member that then
 * crashes is lost, as it is in Linda. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_TUPLE_SPACE_H
#define LOCKSTEP_PROTOCOL_SHAPE_TUPLE_SPACE_H

#include "lessons/shape/shape.h"

extern const struct protocol tuple_space_protocol;

enum tuple_ablation { TUPLE_REMOVES_LATE, TUPLE_REPEATS_EXECUTED, TUPLE_WAITERS_NOT_WOKEN };
enum { TUPLE_OUT, TUPLE_RD, TUPLE_IN, TUPLE_ADDED, TUPLE_COPY, TUPLE_TAKEN, TUPLE_NONE, TUPLE_FULL, TUPLE_WAITING };
enum { TUPLES_MAX = 32 };

#define TUPLE_FIELDS(FIELD, S)                                                                                         \
    FIELD(S, U8, last) FIELD(S, U64, ticket) FIELD(S, U64, id) FIELD(S, U64, name) FIELD(S, U64, value)
MESSAGE_STRUCT(tuple_message, TUPLE_FIELDS)

/* Its id names the OUT that wrote it. The fields are packed words. */
struct tuple {
    uint64_t id, name, value;
};

/* A request with its template, or an answer with its tuple. */
struct tuple_call {
    uint64_t ticket, type;
    struct tuple tuple;
};

struct tuple_space {
    struct clerk clerk;
    struct {
        uint64_t count;
        struct tuple tuples[TUPLES_MAX];              /* the oldest first */
        struct tuple_call answers[CLERK_MEMBERS_MAX]; /* by client */
    } kept;
    struct {
        uint64_t waiter_count;
        struct tuple_waiter {
            struct tuple_call call;
            uint64_t client, idle_ticks;
        } waiters[CLERK_MEMBERS_MAX];
        struct tuple_call asked, answered; /* of this member as a client */
        uint64_t repetitions;
    } plain;
    int64_t patience;
};

#endif
