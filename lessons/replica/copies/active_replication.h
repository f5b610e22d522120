/* Active replication with a sequencer (Schneider, "Implementing Fault-Tolerant Services Using the State Machine
 * Approach", 1990; Kaashoek and Tanenbaum, "Group Communication in the Amoeba Distributed Operating System", 1991).
 *
 * Every member executes every operation, such as ADD or MULTIPLY, so all must do that in one order. The member whose
 * client asks sends GETSEQ to the sequencer, which is the first member, and gets a number in SEQ. It then multicasts
 * the operation with that number as UPDATE. Members execute by rising numbers, and answer a GET from their own copy.
 *
 * Intuition. If a member crashes after it has got a number and before it has multicast the operation, all others wait
 * at that gap for ever. So GETSEQ carries the operation, and members acknowledge to the sequencer. The sequencer sends
 * an operation itself to those that have not acknowledged it after one tick.
 *
 * Invariants.
 *   ACT-1  members that have executed equally many operations have the same values.
 *   ACT-3  every number is filled in the end.
 *   ACT-5  the members' histories are sequentially consistent.
 *
 * The sequencer is never replaced: while it is down, members can only read. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_COPIES_ACTIVE_REPLICATION_H
#define LOCKSTEP_PROTOCOL_REPLICA_COPIES_ACTIVE_REPLICATION_H

#include "lessons/replica/copies/copies.h"

extern const struct protocol active_replication_protocol;

enum active_ablation {
    ACTIVE_GAP_NOT_FILLED, /* the sequencer only gives out numbers */
    ACTIVE_NO_HOLD_BACK,   /* a member executes an operation that comes early at once */
    ACTIVE_ANSWERS_EARLY,  /* a writer answers before it has executed its own operation */
};

#endif
