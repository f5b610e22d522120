/* A participant's account of its log: what is written and stored, the commits that a restart must deliver again, and
 * when a checkpoint takes their place.
 *
 * A checkpoint is taken only when everything written is stored: so its part never knows of a record that a crash can
 * still take, and positions up to the one in it never return. */
#ifndef LOCKSTEP_PROTOCOL_COMMIT_COMMIT_LOG_H
#define LOCKSTEP_PROTOCOL_COMMIT_COMMIT_LOG_H

#include "contract/protocol.h"

enum {
    COMMIT_HISTORY_MAX = 128,        /* commits since the last durable checkpoint; at half of it the next is taken */
    COMMIT_CHECKPOINT_RECORDS = 512, /* and after that many records too */
};

/* All zeros is that of a new member. */
struct commit_log {
    uint64_t written, stored; /* positions */
    bool full;                /* new work is to be refused */
    uint64_t index;           /* commands delivered */
    int64_t time_ns;          /* of the last one */
    struct commit_entry {
        uint64_t position; /* of the record that ends in its bundle */
        int64_t time_ns;
    } history[COMMIT_HISTORY_MAX];
    uint32_t history_count, history_in_checkpoint;
    bool checkpointing;
    bool cut;                       /* node/ wants the log cut */
    uint64_t checkpoint_as_of;      /* what was written when the last durable checkpoint began */
    uint64_t checkpoint_begun;      /* the same of the one that is being written */
    uint64_t checkpoint_not_before; /* position, so that a failing disk is not asked in every step */
};

/* Is there room for one more commit? */
static inline bool commit_log_has_room(const struct commit_log *log)
{
    return log->history_count < COMMIT_HISTORY_MAX;
}

/* The bundle of the record at that position is committed; there must be room. It is delivered at once, or, while
 * records are restored and `out` is NULL, by commit_log_start(). */
void commit_log_commit(struct commit_log *log, uint64_t position, int64_t time_ns, struct effects *out);

/* Writes up to COMMIT_HISTORY_MAX effects. */
void commit_log_start(struct commit_log *log, struct effects *out);

/* Of START, STORED and STATE; other events are passed over. */
void commit_log_event(struct commit_log *log, const struct event *event);

/* True when a checkpoint is due: the caller must then ask for it. */
bool commit_log_begin_checkpoint(struct commit_log *log);

/* Why updates are refused, by a member that has lost promises or not; NULL: they are taken. */
const char *commit_log_refusal(const struct commit_log *log, bool lost);

/* Answers a request that needs no transaction: reads from the own member, and counts. Calls are dropped. */
void commit_log_serve(const struct commit_log *log, const struct event *event, uint32_t member_count,
                      struct effects *out);

/* Counters towards the next checkpoint are left out: an exploration ends before one is taken. */
void commit_log_canonical(const struct commit_log *log, struct canon *out);

#endif
