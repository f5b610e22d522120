/* What a member knows of its own disk: how much it has written, how much of that survives a crash, and whether the disk
 * still works. A message that depends on a record waits for that record's position; a disk that finishes nothing for a
 * whole timeout hangs, and its member should not lead if another could.
 *
 * Invariants: positions rise; only what was written is ever stored. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_OWN_DISK_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_OWN_DISK_H

#include "base/panic.h"
#include "contract/canon.h"
#include "contract/event.h"

struct own_disk {
    uint64_t written; /* the last position given out, 0 if none */
    uint64_t stored;  /* … and the last that is on disk */
    int64_t unstored_since_ns; /* when the oldest write that is out began, or last made progress */
    bool full;        /* no room for new work */
    uint64_t room;    /* … and bytes that there is room for; 0 without being full: as many as one likes */
    int64_t full_since_ns;
    uint64_t cut;       /* a checkpoint is wanted that keeps no record before this position; 0: none is */
    uint64_t spacing;   /* bytes of log between two checkpoints, at least */
    uint64_t held_from; /* entries from this position on wait for a checkpoint that is behind the log; 0: none do */
};

/* A restarted member: everything up to `position` is on disk. */
static inline void own_disk_start(struct own_disk *disk, uint64_t position)
{
    disk->written = disk->stored = position;
}

/* A record was given this position now. */
static inline void own_disk_write(struct own_disk *disk, uint64_t position, int64_t now_ns)
{
    if (disk->written == disk->stored)
        disk->unstored_since_ns = now_ns;
    invariant(position > disk->written, "positions rise");
    disk->written = position;
}

/* EVENT_STORED. True when more is on disk than before. */
static inline bool own_disk_stored(struct own_disk *disk, const struct event_stored *stored, int64_t now_ns)
{
    if (!disk->full)
        disk->full_since_ns = now_ns;
    disk->full = stored->room_bytes == 0;
    disk->room = stored->room_bytes;
    disk->spacing = stored->spacing;
    disk->held_from = stored->held_from;
    if (stored->cut != 0)
        disk->cut = stored->cut;
    if (stored->position <= disk->stored)
        return false;
    invariant(stored->position <= disk->written, "only what was stored can be on disk");
    disk->stored = stored->position;
    disk->unstored_since_ns = now_ns;
    return true;
}

/* Is there room for a record of that size? */
static inline bool own_disk_fits(const struct own_disk *disk, uint64_t size)
{
    return !disk->full && (disk->room == 0 || size <= disk->room);
}

/* The same for the record that must come next: without room for it the disk counts as full, for nothing can be stored
 * behind it. */
static inline bool own_disk_takes(struct own_disk *disk, uint64_t size, int64_t now_ns)
{
    if (!disk->full && !own_disk_fits(disk, size)) {
        disk->full = true;
        disk->full_since_ns = now_ns;
    }
    return !disk->full;
}

/* It has been full for longer than the timeout. */
static inline bool own_disk_stays_full(const struct own_disk *disk, int64_t now_ns, int64_t timeout_ns)
{
    return disk->full && now_ns - disk->full_since_ns > timeout_ns;
}

/* Is the entry at that position neither to be acknowledged nor committed yet? That slows down whoever writes. */
static inline bool own_disk_holds(const struct own_disk *disk, uint64_t position)
{
    return disk->held_from != 0 && position >= disk->held_from;
}

/* What a follower knows of a new leader's start. That leader serves no reads until it has committed what it took over,
 * so the follower holds nothing until then. The last entry that the leader's first message names is no earlier than
 * those. All zero: no message has come yet. */
struct takeover {
    uint64_t last;
    bool is_known, is_done;
};

/* With the leader's commit index and last index, or the slots of these, from each message that has them. */
static inline void takeover_hear(struct takeover *takeover, uint64_t commit, uint64_t last)
{
    if (!takeover->is_known)
        *takeover = (struct takeover){.last = last, .is_known = true};
    takeover->is_done |= commit >= takeover->last;
}

/* The position that a message which depends on it must wait for: 0 when it is on disk already. */
static inline uint64_t own_disk_after(const struct own_disk *disk, uint64_t position)
{
    return position > disk->stored ? position : 0;
}

/* The time that a write has taken so far says nothing about the disk. */
static inline void own_disk_excuse(struct own_disk *disk, int64_t now_ns)
{
    disk->unstored_since_ns = now_ns;
}

/* No write was finished for longer than the timeout. */
static inline bool own_disk_stalled(const struct own_disk *disk, int64_t now_ns, int64_t timeout_ns)
{
    return disk->written != disk->stored && now_ns - disk->unstored_since_ns > timeout_ns;
}

/* `stored`: the position up to which all counts as stored now. */
static inline void own_disk_canonical(const struct own_disk *disk, uint64_t stored, int64_t now_ns, struct canon *out)
{
    canon_position(out, disk->written, stored);
    int64_t waited_ns = disk->written == disk->stored ? 0 : now_ns - disk->unstored_since_ns;
    canon_u8(out, waited_ns > 0); /* else the next event comes one timeout after the write, which is no hang yet */
    canon_u8(out, disk->full);
    canon_u8(out, disk->cut != 0);
}

#endif
