/* When a member that forgot what it promised may count again, in protocols with a leader whom a majority follows.
 *
 * If it simply went on, two could lead under one ballot, and what was committed could be lost. So it does not vote,
 * campaign or count (it says voter=0 in every answer) until it was filled. Raft's term is a ballot without a node.
 *
 *   1. It sends RECOVER to all others, again and again. Whoever answers has stored before that this member has begun a
 *      new life (node_lives.c), and answers with its ballot and, if it leads, with its last mark (peers.h); members
 *      that are themselves coming back do not answer. When a majority of the others has answered, the highest ballot
 *      told becomes its own, so that a leader of a lower one steps down.
 *   2. It follows whatever leader there is, as a learner, and asks it again, since only what a leader answered *as
 *      leader* counts. It is filled once it has all that a leader of that highest ballot or a later one named so.
 *   3. It stores that ballot, and that it counts: one record, after the entries, so it is on disk only when they are.
 *
 * raft_recover.c and paxos_recover.c say why that suffices.
 *
 * Before the group's level tells of lives, *all* others must answer, which makes the news unnecessary: then whoever
 * could count an old vote has told its ballot after the loss. The target is then also what any message with entries
 * says of a leader that began after that.
 *
 * Where all must answer, those that have forgotten or doubt (below) answer too, or they would wait for each other. They
 * say that they are *unsure*, and such an answer is never part of the majority in step 1: not at an asker that needs
 * only a majority, nor at one whose level rises afterwards, as it does while it is filled in a cluster born at level 1.
 *
 * A group of one that forgot stays silent. In a group of two, the other member could never be elected, and so never
 * fill the one that forgot. But every quorum includes that other member, so it has all that was committed, and knows
 * every ballot that was led. Once it has answered, it therefore gets the vote, whatever its log is. It then leads
 * without committing anything until the one that forgot counts again. If both forgot, neither campaigns.
 *
 * A member *doubts* when its machine stopped and its last write cannot be read: that was torn, and nobody was told of
 * it, or it was damaged later (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018). It
 * is filled in the same way, and all others must answer. But after a power cut all may doubt, so once they have
 * answered it takes part in elections, with votes that count only where all members vote: who wins those has the latest
 * log of all. When its time is over, a member being missing, the write counts as torn. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_REFILL_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_REFILL_H

#include "contract/level.h"
#include "protocol/consensus/shared/paxos_rules.h"
#include "protocol/consensus/shared/peers.h"

struct refill {
    struct peers *peers;
    bool lives; /* the group knows of lost disks by PEER_ANEW (contract/level.h); set with each event */
    bool doubts;
    int64_t doubts_until_ns;
    uint32_t answers;
    struct paxos_ballot highest;       /* that was told */
    struct paxos_ballot leader_ballot; /* the highest that was told by its leader, … */
    uint64_t leader_last;              /* … and that one's last mark */
    struct paxos_ballot target_ballot; /* whose leader was heard last, … */
    uint64_t target;                   /* … and, without lives, the mark to reach under it */
};

/* Where the member stands. */
struct refill_own {
    struct paxos_ballot ballot;
    bool led;         /* it knows that ballot's leader, … */
    uint64_t matched; /* … and has what that one has up to this mark */
};

struct refill_answer {
    uint32_t node; /* a member */
    struct paxos_ballot ballot;
    bool leads;
    uint64_t last;
};

/* In a vote or promise, from LEVEL_LIVES on: its giver doubts. */
enum { REFILL_IN_DOUBT = 2 };
/* In place of `last` in an answer: its giver may have forgotten a higher ballot than it tells. Such a member does not
 * lead, and older builds read `last` only from leaders, so this needs no level. */
#define REFILL_UNSURE UINT64_MAX

/* Before each event. True: the time of doubt is over now. */
static inline bool refill_step(struct refill *refill, const struct event *event)
{
    refill->lives = !refill->doubts && (event->level == 0 || event->level >= LEVEL_LIVES);
    return refill->doubts && event->now_ns >= refill->doubts_until_ns;
}
/* At the START of a member that has not forgotten. True: it doubts, and is to ask. */
bool refill_doubt(struct refill *refill, const struct event *event, struct effects *out);
/* It doubts, and does not know yet what it may have promised. */
bool refill_abstains(const struct refill *refill);
/* May a member that forgot vote all the same, because the group has only one other member? */
bool refill_trusts_other(const struct refill *refill);
/* Are so many votes enough, the own one among them? Those of peers that are `in_doubt` count only if all vote. */
bool refill_elects(const struct refill *refill, uint32_t votes);

/* Sends the question to those whose answer is of use. */
void refill_ask(struct refill *refill, const struct message_table *table, uint8_t slot, uint16_t type,
                const void *question, struct effects *out);

/* Takes an answer to this life's question, and notes `enough` with the one that completes them. True: the member is to
 * take over `highest`, which is above `own`. */
bool refill_answered(struct refill *refill, const struct refill_answer *answer, struct paxos_ballot own,
                     const char *enough, struct effects *out);

/* The leader of that ballot is heard. True, once: it began since the last question, so it is to be asked. */
bool refill_leader_is_new(struct refill *refill, struct paxos_ballot ballot);

/* Is it filled, by what the answers tell? */
bool refill_done(const struct refill *refill, struct refill_own own);
/* The same when the leader has said, beside entries, that its last mark is `last`. */
bool refill_done_at(struct refill *refill, struct refill_own own, uint64_t last);

void refill_canonical(const struct refill *refill, struct canon *out);

#endif
