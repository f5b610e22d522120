/* Checkpoints in place of a log that grows for ever: when one is due, how much of the log stays for members that lag a
 * little, and which one is being written or adopted. What a checkpoint means for its log is the protocol's matter.
 *
 * Invariant: at most one is under way, the own or another member's. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_CHECKPOINTS_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_CHECKPOINTS_H

#include "contract/effect.h"
#include "contract/spec.h"
#include "protocol/consensus/shared/own_disk.h"

struct checkpoints {
    uint64_t index, digest;  /* of the latest durable one */
    uint64_t entries, bytes; /* delivered since the last one was asked for */
    uint64_t send_from;      /* records of entries before this one (as peer.next) may go at any moment */
    bool writing, adopting;
    uint32_t holder; /* of the one that is adopted */
};

static inline bool checkpoints_busy(const struct checkpoints *checkpoints)
{
    return checkpoints->writing || checkpoints->adopting;
}

/* Enough was delivered for another one. */
static inline bool checkpoints_ripe(const struct checkpoints *checkpoints, const struct tuning *tuning,
                                    const struct own_disk *disk)
{
    bool many = checkpoints->entries > 0 && checkpoints->entries >= tuning->log_entries_max / 2;
    bool much = tuning->checkpoint_log_bytes > 0 && checkpoints->bytes >= tuning->checkpoint_log_bytes;
    return many || (much && checkpoints->bytes >= disk->spacing);
}

/* The table of entries is nearly full, and another one would make room. */
static inline bool checkpoints_tight(const struct checkpoints *checkpoints, uint64_t capacity, uint64_t room)
{
    return checkpoints->entries >= capacity / 8 && room < capacity / 8;
}

/* May so many delivered entries stay, the first at `position`? A quarter of the table at most, and half of a
 * checkpoint's worth of bytes; three quarters of the table if a member that is catching up needs them. None that the
 * disk has no room for. */
static inline bool checkpoints_may_keep(const struct tuning *tuning, const struct own_disk *disk, uint64_t entries,
                                        uint64_t bytes, uint64_t position, bool are_needed)
{
    if (are_needed)
        return entries <= tuning->log_entries_max / 4 * 3 && position >= disk->cut;
    uint64_t bytes_max = tuning->checkpoint_log_bytes / 2;
    return entries <= tuning->log_entries_max / 4 && (bytes_max == 0 || bytes <= bytes_max) && position >= disk->cut;
}

/* Asks for one with that part, which keeps the entries from `keep` on, and the records from `keep_from` on. */
static inline void checkpoints_write(struct checkpoints *checkpoints, struct own_disk *disk,
                                     const struct message_type *type, const void *part, uint64_t keep,
                                     uint64_t keep_from, struct effects *out)
{
    uint8_t bytes[MESSAGE_HEAD_SIZE_MAX];
    struct span none;
    size_t size = message_encode(type, part, bytes, &none);
    /* Never beyond what is on disk: after a crash the positions that follow it are given out again. */
    effect_checkpoint(out, keep_from > disk->stored ? disk->stored + 1 : keep_from, effects_copy(out, bytes, size));
    checkpoints->writing = true;
    checkpoints->send_from = keep;
    checkpoints->entries = checkpoints->bytes = disk->cut = 0;
}

static inline struct effect_adopt *checkpoints_adopt(struct checkpoints *checkpoints, uint32_t holder, uint64_t index,
                                                     uint64_t digest, struct effects *out)
{
    checkpoints->adopting = true;
    checkpoints->holder = holder;
    return effect_adopt(out, &checkpoints->holder, 1, index, digest);
}

/* EVENT_STATE. A checkpoint that failed is tried again after more log, or when node/ wants the log cut; an adoption
 * when the leader repeats itself. */
static inline void checkpoints_ended(struct checkpoints *checkpoints, const struct event_state *state)
{
    checkpoints->writing = checkpoints->adopting = false;
    checkpoints->send_from = 0;
    if (state->kind == STATE_FAILED)
        return;
    checkpoints->index = state->index;
    checkpoints->digest = state->digest;
    if (state->kind == STATE_ADOPTED)
        checkpoints->entries = checkpoints->bytes = 0;
}

#endif
