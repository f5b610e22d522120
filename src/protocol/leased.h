/* A look at the lease of any protocol's member (consensus/shared/lease.h), for status pages and the laboratory. */
#ifndef LOCKSTEP_PROTOCOL_LEASED_H
#define LOCKSTEP_PROTOCOL_LEASED_H

#include "protocol/consensus/paxos/paxos.h"
#include "protocol/consensus/raft/raft.h"

/* The member leads and serves reads without messages while its clock is below this time. 0 if it has no lease, or if
 * `core` is NULL. */
static inline int64_t leased_until_ns(const struct protocol *protocol, const void *core)
{
    bool has_leases = protocol == &raft_protocol || protocol == &paxos_protocol;
    return core != NULL && has_leases ? consensus_leased_until_ns(core) : 0;
}

#endif
