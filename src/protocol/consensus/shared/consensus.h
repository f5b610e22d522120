/* What a member of Raft and a member of Paxos both show to the outside: their roles, and the flags that they store.
 * consensus_internal.h has the state and the code that they share. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_CONSENSUS_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_CONSENSUS_H

#include <stdbool.h>
#include <stdint.h>

enum consensus_role { CONSENSUS_FOLLOWER, CONSENSUS_PRE_CANDIDATE, CONSENSUS_CANDIDATE, CONSENSUS_LEADER };

/* Flags of Raft's record HARD_STATE, of Paxos' record STATE, and of the parts of their checkpoints. */
enum consensus_flag {
    CONSENSUS_RECOVERING = 1, /* the member forgot promises and is not filled yet: it neither votes nor counts */
    CONSENSUS_AFTER_LOSS = 2, /* it knew of all damage before this record, and went on from what was left */
    CONSENSUS_OWES_LEASE = 4, /* it may have promised a lease (lease.h) */
};

/* `member` is what either protocol's `create` returned. */
enum consensus_role consensus_role(const void *member);
bool consensus_recovering(const void *member);
int64_t consensus_leased_until_ns(const void *member); /* see leased.h */

#endif
