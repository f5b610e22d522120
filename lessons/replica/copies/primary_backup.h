/* Remote-write primary-backup (Budhiraja, Marzullo, Schneider and Toueg, "The Primary-Backup Approach", 1993).
 *
 * Any member answers a GET from its own copy. It sends a SET to the primary as FORWARD. The primary numbers the write
 * and sends it to all backups as UPDATE. With `blocking=yes` it answers DONE when every member of its view has the
 * write, and with `blocking=no` as soon as it has stored it. The member then answers its client.
 *
 * Intuition. All members apply one sequence of writes, and a writer waits until it has applied its own, so the
 * registers are sequentially consistent. They are not linearizable: while an UPDATE travels, a read can return the new
 * value at one backup, and a later read the old value at another.
 *
 * The textbook leaves open who replaces a primary. Here each epoch belongs to one member, and that member becomes
 * primary when a majority has answered its TAKEOVER with GRANT. As in Raft, a member grants only if the candidate's
 * writes are at least as recent as its own. The first view is that majority, and it grows by those who catch up. A
 * backup takes over when its FORWARD gets no answer, and a primary begins a new epoch to drop a silent backup. A
 * message of an older epoch is answered with FENCED, so the old primary can complete no more writes.
 *
 * Invariants.
 *   PB-1  members that have applied the same write last have applied the same sequence of writes.
 *   PB-2  with blocking, an acknowledged write keeps its number in all later epochs. That needs the fence.
 *   PB-4  the members' histories are sequentially consistent, apart from what has seen a write that was undone.
 *
 * A new primary makes backups UNDO the writes that it lacks. With blocking these were never acknowledged, although a
 * read may have seen them. Without blocking they may have been acknowledged.
 *
 * A write's `stamp` is the epoch in which it was numbered, and `previous` is the stamp of the write before it. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_COPIES_PRIMARY_BACKUP_H
#define LOCKSTEP_PROTOCOL_REPLICA_COPIES_PRIMARY_BACKUP_H

#include "lessons/replica/copies/copies.h"

extern const struct protocol primary_backup_protocol;

enum primary_backup_ablation {
    PRIMARY_EPOCHS_IGNORED, /* a member acknowledges the UPDATE of any primary */
    PRIMARY_SILENT_DROP,    /* a primary drops a silent backup from its view without asking a majority */
    PRIMARY_ANYONE_GRANTED, /* a candidate need not have the most recent writes */
};

struct primary_backup {
    struct copies copies;
    bool blocking;
    uint32_t silent;                               /* ticks without the answer that it waits for */
    uint32_t view;                                 /* of a primary: whom a write waits for */
    uint32_t grants;                               /* of a candidate */
    uint64_t settled;                              /* of a primary: writes up to this number may be acknowledged */
    uint32_t waiting;                              /* of a primary: members that are to get DONE */
    uint64_t done_number, done_stamp, done_ticket; /* the last DONE */
};

/* The first write of an epoch says that its candidate has won. */
static inline bool primary_backup_leads(const struct copies *self)
{
    return copies_keeper(self, 0) == self->place && copies_stamp_at(self, 0, self->have[0]) == self->epoch;
}

#endif
