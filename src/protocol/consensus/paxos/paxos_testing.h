/* What is particular to Paxos in what tests of replication protocols share (replica_testing.h). */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_PAXOS_TESTING_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_PAXOS_TESTING_H

#include "protocol/consensus/paxos/paxos_internal.h"
#include "protocol/consensus/shared/replica_testing.h"

/* Of the value, its slot and its time; not the ballot, which may differ. */
static inline uint64_t paxos_subject_digest(struct span record, const struct effect_deliver *deliver)
{
    struct paxos_entry entry;
    assert_true(message_decode(&paxos_records.types[PAXOS_ENTRY], record, &entry));
    assert_int_equal(entry.count, deliver->count);
    const uint64_t key[2] = {1, 2};
    uint64_t value = hash_keyed(key, entry.bundle.data, entry.bundle.size);
    return hash_mix(hash_mix(value, entry.slot), (uint64_t)deliver->time_ns ^ entry.count);
}

static const struct replica_subject paxos_subject = {
    .protocol = &paxos_protocol,
    .entry = PAXOS_ENTRY,
    .stale_read = "MPX-4 a stale read",
    .two_at_index = "PAX-4 two values delivered at one index",
    .two_orderers = NULL,
    .digest = paxos_subject_digest,
};

static inline void replica_create(struct driver *driver, uint32_t count, uint64_t seed, uint32_t ablations)
{
    replica_create_of(driver, &paxos_subject, count, seed, ablations);
}

static inline struct paxos *replica_paxos(struct driver *driver, uint32_t place)
{
    return driver->members[place].self;
}

#endif
