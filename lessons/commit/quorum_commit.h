/* Three-phase commit by quorum: a partition can delay the decision, but cannot split it.
 *
 * Skeen, "A quorum-based commit protocol" (1982); for the setting `rule=enhanced`, Keidar and Dolev, "Increasing the
 * resilience of distributed and replicated database systems" (JCSS 1998), who call it E3PC. A member is a cohort
 * (cohort.h), which see for requests, votes, epochs and limits.
 *
 * Intuition. Three-phase commit takes silence for a crash. Here silence proves nothing. A commit needs a commit quorum
 * of members in PRECOMMIT, and an abort after the vote needs an abort quorum in PREABORT. The commit quorum is a
 * majority, and the two add up to one more than there are members. So if nobody ever changes sides, only one can form.
 *
 * Termination. Who hears nothing leads the next epoch and asks all for their states. A decision is taken over. If one
 * is in PRECOMMIT, and with those in READY they are a commit quorum, it prepares the commit. Else, if those in READY
 * and PREABORT are an abort quorum, it prepares the abort. Else it is blocked, and asks again.
 *
 * So after repeated failures a majority may be blocked, with some members on either side. The enhanced rule lets them
 * change sides. Each member stores the epoch in which it last took a side, and that of the last leader it answered,
 * and obeys no earlier one. Whoever hears from a majority goes on with the latest attempt among them, and with an abort
 * if there was none. Both quorums are majorities then, and it takes no more messages.
 *
 * A side is stored before a message tells of it, so a member that has started again counts like any other. A decision
 * can be found again from the sides, so it is told once and not acknowledged. QC-1: a side has its epoch. */
#ifndef LOCKSTEP_PROTOCOL_COMMIT_QUORUM_COMMIT_H
#define LOCKSTEP_PROTOCOL_COMMIT_QUORUM_COMMIT_H

#include "lessons/commit/cohort.h"

enum quorum_commit_message {
    QUORUM_PREPARE_COMMIT = COHORT_MESSAGES,
    QUORUM_READY_COMMIT,
    QUORUM_PREPARE_ABORT,
    QUORUM_READY_ABORT,
    QUORUM_STATE_REQUEST,
    QUORUM_REPORT, /* its answer */
    QUORUM_MESSAGES,
};

/* Numbers of the ablations, as bits: ABLATION_PROTOCOL_FIRST << n. */
enum quorum_commit_ablation { QUORUM_TOO_SMALL = COHORT_ABLATIONS };

extern const struct protocol quorum_commit_protocol;

#endif
