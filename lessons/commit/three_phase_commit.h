/* Three-phase commit: those that are up decide without the coordinator, as long as silence proves a crash.
 *
 * Skeen, "Nonblocking commit protocols" (SIGMOD 1981); Bernstein, Hadzilacos and Goodman, "Concurrency control and
 * recovery in database systems" (1987), section 7.5, for termination and for the failure of all. A member is a cohort
 * (cohort.h), which see for requests, votes, epochs and limits.
 *
 * Intuition. Two-phase commit blocks because READY lies next to both COMMIT and ABORT. PRECOMMIT comes between: nobody
 * enters it before all have voted commit, and nobody commits while a member that is up is still READY. So if all
 * survivors are READY, none of the dead has committed; and if one is in PRECOMMIT, none of the dead has aborted.
 *
 * Termination. Who hears nothing leads the next epoch and asks all for their states. A decision is taken over, and INIT
 * becomes ABORT. Else, if anybody is in PRECOMMIT, it brings all there and then commits; if nobody is, it aborts. Who
 * has answered obeys no earlier epoch, whose PREPARE_COMMIT may still be under way.
 *
 * Recovery. A member that has started again is no survivor: the others may have decided without it, and one of them
 * may have died with that decision. It keeps its state, which counts for nobody, and asks. Only when all members have
 * started again undecided is there no such decision; then they commit if any is in PRECOMMIT.
 *
 * Each change of state is stored before a message tells of it. 3PC-1: nobody moves to PRECOMMIT after a restart.
 *
 * Deviations. The coordinator is a participant too. Who leads an earlier epoch is answered with the later one rather
 * than ignored, since it would take silence for a crash.
 *
 * Limits. A member that does not answer within the election timeout is taken for dead. If it is only slow or cut off,
 * members decide differently, and commit nothing afterwards. If every member has crashed, all must come back. */
#ifndef LOCKSTEP_PROTOCOL_COMMIT_THREE_PHASE_COMMIT_H
#define LOCKSTEP_PROTOCOL_COMMIT_THREE_PHASE_COMMIT_H

#include "lessons/commit/cohort.h"

enum three_phase_message {
    THREE_PHASE_PREPARE_COMMIT = COHORT_MESSAGES,
    THREE_PHASE_READY_COMMIT,
    THREE_PHASE_STATE_REQUEST,    /* of who leads a later epoch */
    THREE_PHASE_DECISION_REQUEST, /* of who has started again */
    THREE_PHASE_RECOVERING,       /* its answer to every question */
    THREE_PHASE_MESSAGES,
};

/* Numbers of the ablations, as bits: ABLATION_PROTOCOL_FIRST << n. */
enum three_phase_ablation {
    THREE_PHASE_TIMEOUT_TABLE = COHORT_ABLATIONS, /* for termination: READY aborts, PRECOMMIT commits */
    THREE_PHASE_SUCCESSOR_COMMITS_AT_ONCE,        /* without bringing the others to PRECOMMIT */
    THREE_PHASE_RESTARTED_SURVIVES,               /* who has started again goes on as if it had never been away */
    THREE_PHASE_SEND_BEFORE_PRECOMMIT_STORED,
    THREE_PHASE_SEND_BEFORE_DECISION_STORED,
};

extern const struct protocol three_phase_commit_protocol;

#endif
