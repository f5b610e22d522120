/* The protocols of this build, one line each. X(name): there are `name_protocol`, in src/protocol, and for the
 * laboratory `name_exhibit`, in src/lab/exhibit. Without the line a protocol is not there; without the exhibit nothing
 * links. */
#ifndef LOCKSTEP_PROTOCOL_LIST_H
#define LOCKSTEP_PROTOCOL_LIST_H

struct protocol; /* contract/protocol.h */

/* Marks the protocols of MATURITY_LAB. The library leaves them out, since a program cannot turn on `--lab`. */
#ifdef LOCKSTEP_EMBEDDED
#define FOR_STUDY(entry)
#else
#define FOR_STUDY(entry) entry
#endif

#define PROTOCOL_LIST(X)                                                                                               \
    X(raft)                                                                                                            \
    X(paxos)                                                                                                           \
    FOR_STUDY(X(pbft))                                                                                                 \
    FOR_STUDY(X(one_phase_commit))                                                                                     \
    FOR_STUDY(X(two_phase_commit))                                                                                     \
    FOR_STUDY(X(presumed_abort))                                                                                       \
    FOR_STUDY(X(presumed_commit))                                                                                      \
    FOR_STUDY(X(three_phase_commit))                                                                                   \
    FOR_STUDY(X(paxos_commit))                                                                                         \
    FOR_STUDY(X(anti_entropy))                                                                                         \
    FOR_STUDY(X(chandy_lamport))                                                                                       \
    FOR_STUDY(X(two_generals))                                                                                         \
    FOR_STUDY(X(flooding))                                                                                             \
    FOR_STUDY(X(flooding_early))                                                                                       \
    FOR_STUDY(X(byzantine_vectors))                                                                                    \
    FOR_STUDY(X(oral_messages))                                                                                        \
    FOR_STUDY(X(synod))                                                                                                \
    FOR_STUDY(X(signed_messages))                                                                                      \
    FOR_STUDY(X(heartbeat))                                                                                            \
    FOR_STUDY(X(adaptive_heartbeat))                                                                                   \
    X(reliable_multicast)                                                                                              \
    X(fifo_multicast)                                                                                                  \
    X(causal_multicast)                                                                                                \
    X(atomic_multicast)                                                                                                \
    X(fifo_atomic_multicast)                                                                                           \
    X(causal_atomic_multicast)                                                                                         \
    FOR_STUDY(X(token_ring_multicast))                                                                                 \
    FOR_STUDY(X(lamport_multicast))                                                                                    \
    X(virtual_synchrony)                                                                                               \
    X(partitionable_synchrony)                                                                                         \
    FOR_STUDY(X(ping))                                                                                                 \
    FOR_STUDY(X(phi_accrual))                                                                                          \
    FOR_STUDY(X(gossip))                                                                                               \
    FOR_STUDY(X(swim))                                                                                                 \
    FOR_STUDY(X(fuse))                                                                                                 \
    FOR_STUDY(X(bully))                                                                                                \
    FOR_STUDY(X(ring_election))                                                                                        \
    FOR_STUDY(X(membership_server))                                                                                    \
    FOR_STUDY(X(ack_multicast))                                                                                        \
    FOR_STUDY(X(nak_multicast))                                                                                        \
    FOR_STUDY(X(srm))                                                                                                  \
    FOR_STUDY(X(hierarchical_multicast))                                                                               \
    FOR_STUDY(X(remote_call))                                                                                          \
    FOR_STUDY(X(weighted_quorums))                                                                                     \
    /* a new one goes above this line */

#endif
