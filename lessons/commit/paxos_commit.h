/* Commit by consensus: any majority of the acceptors decides, whoever else is down and however late messages are.
 *
 * Gray and Lamport, "Consensus on transaction commit" (ACM TODS 2006), sections 4 and 5: Paxos Commit. A member is a
 * cohort (cohort.h), which see for requests, votes and limits; its epochs are the ballots.
 *
 * Intuition. Two-phase commit blocks because one process alone knows which votes count. Here each member's vote is
 * chosen by an instance of Paxos of its own, and the transaction commits if every instance chooses "prepared". Ballot 0
 * of an instance belongs to the voter and needs no first phase: its vote is the proposal. Who takes over asks the
 * acceptors what they have accepted, and proposes "aborted" in each instance of which none reports anything.
 *
 * Of N members 2F+1 are acceptors, with F = (N-1)/2: the coordinator and those after it. As in the paper's count, votes
 * go to F+1 of them, all instances share their ballots and messages, and an acceptor stores once, when it has all
 * votes. That is N(F+3)-3 messages between members and N+F+1 forced records; a decision need not be forced, since the
 * acceptors can give it again. With two members F is 0, and this is two-phase commit.
 *
 * PXC-1: no acceptance exceeds the promise, nor that the ballot which the member knows of.
 *
 * Deviations. A vote for abort goes to the coordinator alone, which needs no consensus for it. An acceptor that has
 * decided, or has not voted and so aborts, answers with that and keeps nothing else.
 *
 * Limits. With more than F acceptors down, whoever is prepared is blocked. */
#ifndef LOCKSTEP_PROTOCOL_COMMIT_PAXOS_COMMIT_H
#define LOCKSTEP_PROTOCOL_COMMIT_PAXOS_COMMIT_H

#include "lessons/commit/cohort.h"

/* VOTE_COMMIT is phase 2a of ballot 0. */
enum paxos_commit_message {
    PAXOS_COMMIT_PREPARE = COHORT_MESSAGES, /* phase 1a */
    PAXOS_COMMIT_PROMISE,                   /* 1b */
    PAXOS_COMMIT_ACCEPT,                    /* 2a */
    PAXOS_COMMIT_ACCEPTED,                  /* 2b */
    PAXOS_COMMIT_MESSAGES,
};

/* Values of all instances in one ballot, as bits by place. An instance whose bit is not set has the value "aborted",
 * or in ballot 0 none. */
#define PAXOS_COMMIT_VOTES_FIELDS(FIELD, S) COHORT_STANDING_FIELDS(FIELD, S) FIELD(S, U64, ballot) FIELD(S, U64, prepared)
MESSAGE_STRUCT(paxos_commit_votes, PAXOS_COMMIT_VOTES_FIELDS)

/* Numbers of the ablations, as bits: ABLATION_PROTOCOL_FIRST << n. */
enum paxos_commit_ablation {
    PAXOS_COMMIT_PROMISE_NOT_STORED = COHORT_ABLATIONS,
    PAXOS_COMMIT_ACCEPT_NOT_STORED,
    PAXOS_COMMIT_REPORTS_IGNORED,  /* who takes over proposes "aborted" in every instance */
    PAXOS_COMMIT_QUORUM_TOO_SMALL, /* F acceptors are enough */
};

extern const struct protocol paxos_commit_protocol;

#endif
