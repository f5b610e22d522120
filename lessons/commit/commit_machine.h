/* The state machines of atomic commit, as tables (Skeen, "Nonblocking commit protocols", SIGMOD 1981).
 *
 * A running member takes each new state from its table, and a move that has no row there is a broken invariant. The
 * laboratory draws its figures from the same tables (lab/diagram/diagram_figure.c), so they show what the code does. */
#ifndef LOCKSTEP_PROTOCOL_COMMIT_COMMIT_MACHINE_H
#define LOCKSTEP_PROTOCOL_COMMIT_COMMIT_MACHINE_H

#include "contract/effect.h"

/* Cohorts store these numbers. A coordinator's READY is called WAIT. */
enum machine_state { MACHINE_INIT, MACHINE_READY, MACHINE_PRECOMMIT, MACHINE_COMMIT, MACHINE_ABORT, MACHINE_PREABORT };

/* What has happened. A row says it in the words of its role. */
enum machine_input { MACHINE_CAN_DO, MACHINE_PREPARES_COMMIT, MACHINE_PREPARES_ABORT, MACHINE_COMMITS, MACHINE_ABORTS };

struct commit_move {
    uint8_t from, input, to;
    bool after_failure; /* only termination and recovery make it */
    const char *note;   /* for the trace: "INIT -> READY" */
    const char *cause;  /* for figures: what brings it about, */
    const char *sends;  /* and what the member sends then; empty: nothing */
};

struct commit_machine {
    bool coordinates;
    const struct commit_move *moves; /* ends with one that has no note */
};

struct commit_roles {
    struct commit_machine coordinator, participant;
};

extern const struct commit_roles two_phase_roles, three_phase_roles, quorum_roles;

/* Makes the move for that input: notes it with the transaction's number, and returns the new state. */
uint8_t commit_machine_move(const struct commit_machine *machine, uint8_t state, enum machine_input input,
                            uint64_t number, struct effects *out);
const char *commit_state_name(uint8_t state, bool coordinates);

/* Cooperative termination: P is READY, has waited in vain, and asks Q (Bernstein, Hadzilacos and Goodman 1987, 7.4). */
struct commit_advice {
    uint8_t found;   /* the state of Q */
    uint8_t answers; /* the state that Q tells, and moves to first if it is another */
    uint8_t becomes; /* the state of P after that; READY: it asks another */
};

enum { COMMIT_ADVICE_COUNT = 4 };
extern const struct commit_advice commit_advice[COMMIT_ADVICE_COUNT];
/* The row for a state of two-phase commit. */
const struct commit_advice *commit_advice_for(uint8_t found);

#endif
