/* Two lessons in which any member reads and writes its own copy without waiting.
 *
 * causal-memory (Ahamad, Neiger, Burns, Kohli and Hutto, "Causal Memory", 1995). A write is sent to all at once, with
 * the vector of the writes that its member had applied. A receiver holds it back until it has applied those too.
 * Concurrent writes are applied as they arrive, so two members can keep different values for ever.
 *   CAU-1  the members' histories are those of a causal memory.
 *   CAU-2  a member has applied everything on which its writes depend.
 *   CAU-3  all members get all writes in the end.
 *
 * weak-consistency (Dubois, Scheurich and Briggs, "Memory Access Buffering in Multiprocessors", 1986). Writes stay at
 * their member until its next SYNC, which ends when all members have stored them. A member executes one command at a
 * time, so no access overtakes a SYNC. Of two writes of a key, the one with the higher Lamport time wins.
 *   WEAK-1  when a SYNC ends, all members have all earlier writes of its member.
 *   WEAK-2  members that have the same writes have the same values. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_COPIES_MEMORIES_H
#define LOCKSTEP_PROTOCOL_REPLICA_COPIES_MEMORIES_H

#include "lessons/replica/copies/copies.h"

extern const struct protocol causal_memory_protocol, weak_consistency_protocol;

enum causal_memory_ablation { CAUSAL_MEMORY_NO_HOLD_BACK };

enum weak_ablation {
    WEAK_SYNC_DOES_NOT_WAIT, /* SYNC only sends the writes */
    WEAK_LAST_ARRIVAL_WINS,
};

/* Appends the write with the next Lamport time, and with the vector of all that the member has, itself included. */
bool memories_append(struct copies *self, struct write write);
/* As lesson.admits, for such writes. */
bool memories_admit(const struct copies *self, const struct write *write);

#endif
