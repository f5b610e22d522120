/* Two lessons in which each key has one owner, who alone may write it, and the ownership moves to whoever needs it.
 *
 * At first the first member owns all keys. A member sends FETCH to the last owner that it knows of, and one that no
 * longer owns the key passes it on (Li and Hudak, "Memory Coherence in Shared Virtual Memory Systems", 1989). The owner
 * stores who follows it, and then sends TRANSFER with the value. FETCH carries its sender's copy, so it also repairs a
 * lost TRANSFER. Any member answers a GET from its own copy.
 *
 * local-write. A SET fetches the ownership, and is then answered without waiting for anybody. The owner sends it to the
 * others as UPDATE. An owner that is cut off can go on writing, while the others can only read.
 *   LW-1  a key has one owner in each of its epochs.
 *   LW-2  a version of a key has one value, and the version of a copy never falls.
 *   LW-4  all members get all writes in the end.
 *
 * entry-consistency (Bershad, Zekauskas and Sawdon, "The Midway Distributed Shared Memory System", 1993). Each key has
 * a lock, and a SET needs it. ACQUIRE fetches the ownership and with it the value of that key alone. The owner passes
 * it on only after RELEASE. Writes are not sent, so a GET without the lock may return any older value.
 *   EC-1  at most one member holds a key's lock.
 *   EC-2  after ACQUIRE a member has the key's latest value.
 *
 * Deviations. Nobody can take a key from an owner that is down. Locks are only exclusive, belong to a member rather
 * than to one of its clients, and end when it restarts.
 *
 * A copy's `stamp` is its version, which each write and each transfer raises. Its `epoch` counts the transfers. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_COPIES_OWNERSHIP_H
#define LOCKSTEP_PROTOCOL_REPLICA_COPIES_OWNERSHIP_H

#include "lessons/replica/copies/copies.h"

extern const struct protocol local_write_protocol, entry_consistency_protocol;

enum { OWNERSHIP_LOCKS_MAX = 8 }; /* that one member holds */

enum local_write_ablation {
    LOCAL_WRITE_OWNERSHIP_KEPT,   /* the old owner does not note the transfer */
    LOCAL_WRITE_OLDER_OVERWRITES, /* a copy takes whatever arrives last */
};

enum entry_ablation {
    ENTRY_LOCK_IGNORED,  /* the owner passes a key on before RELEASE */
    ENTRY_DATA_NOT_SENT, /* the lock comes without the value */
};

struct ownership_lock {
    struct word key;
    bool held;
    uint8_t waiting; /* the members whose FETCH has come meanwhile */
};

struct ownership {
    struct copies copies;
    struct ownership_lock locks[OWNERSHIP_LOCKS_MAX];
};

#endif
