/* What a survivor's log holds behind its checkpoint, for comparing it with another survivor's.
 *
 * Nothing says how much of such a tail was decided. A deposed leader may have the longest log, and the one with the
 * latest time too, and yet lack commands that its successor has acknowledged. But a decided entry is the same in every
 * later term. So where two logs first differ, the entry of the earlier term was not decided, and nothing behind it in
 * that log was acknowledged. An entry's term here is the latest in which its member has accepted it. Under Raft that is
 * the term of the log's last entry. Under Paxos it is the entry's own ballot, since a new leader proposes the decided
 * entries again, and may have got only part of the way.
 *
 * A log that goes on behind another copy's checkpoint must also lead to it. The time of the entry at that index tells
 * whether it does. A learner's checkpoint has no time, so there the states are compared by a fingerprint. It covers how
 * far each session has got, which says what commands were executed. Their order shows in the clock of a keyspace, and
 * in the digest of any other service. */
#ifndef LOCKSTEP_NODE_BACKUP_LOG_TAIL_H
#define LOCKSTEP_NODE_BACKUP_LOG_TAIL_H

#include <stdbool.h>
#include <stdint.h>

struct tail_entry {
    uint64_t index; /* of its last command */
    int64_t time_ns;
    uint64_t term;
    uint32_t checksum;    /* of its commands */
    uint64_t fingerprint; /* of the state after it */
};

struct log_tail {
    uint32_t instance;       /* of the group's members, at the checkpoint */
    uint64_t decided_index;  /* at which the checkpoint is */
    int64_t decided_time_ns; /* of the entry that ends there; 0: not known */
    uint64_t decided_fingerprint;
    struct tail_entry *entries;
    uint32_t count, capacity;
};

/* Of two copies of one group. If it is true, `one` has all acknowledged commands that `other` has. */
bool log_tail_is_ahead(const struct log_tail *one, const struct log_tail *other);

#endif
