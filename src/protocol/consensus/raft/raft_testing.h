/* What is particular to Raft in what tests of replication protocols share (replica_testing.h). */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_RAFT_TESTING_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_RAFT_TESTING_H

#include "protocol/consensus/raft/raft_internal.h"
#include "protocol/consensus/shared/replica_testing.h"

/* Of the whole entry, of which the term and the time are part. */
static inline uint64_t raft_subject_digest(struct span record, const struct effect_deliver *deliver)
{
    struct raft_entry entry;
    assert_true(message_decode(&raft_records.types[RAFT_ENTRY], record, &entry));
    assert_int_equal(entry.index, deliver->index);
    assert_int_equal(entry.count, deliver->count);
    const uint64_t key[2] = {1, 2};
    return hash_keyed(key, record.data, record.size);
}

static const struct replica_subject raft_subject = {
    .protocol = &raft_protocol,
    .entry = RAFT_ENTRY,
    .stale_read = "RAFT-8 a stale read",
    .two_at_index = "RAFT-5 two entries delivered at one index",
    .two_orderers = "RAFT-1 two leaders in one term",
    .digest = raft_subject_digest,
};

static inline void replica_create(struct driver *driver, uint32_t count, uint64_t seed, uint32_t ablations)
{
    replica_create_of(driver, &raft_subject, count, seed, ablations);
}

static inline struct raft *replica_raft(struct driver *driver, uint32_t place)
{
    return driver->members[place].self;
}

#endif
