/* The protocols of the database, one line each; those for study are in lessons/lesson_list.h.
 *
 * X(name, picture) says that `name_protocol` exists, that it is drawn as `picture_picture` says (trace/picture.h), and
 * that the laboratory has `name_exhibit`. Without the line a protocol is not there, and without the exhibit the
 * laboratory does not link. */
#ifndef LOCKSTEP_PROTOCOL_LIST_H
#define LOCKSTEP_PROTOCOL_LIST_H

#include "contract/protocol.h"

#define PROTOCOL_LIST(X)                                                                                               \
    X(raft, raft)                                                                                                      \
    X(paxos, paxos)                                                                                                    \
    X(heartbeat, detector)                                                                                             \
    X(adaptive_heartbeat, detector)                                                                                    \
    X(ping, detector)                                                                                                  \
    X(phi_accrual, detector)                                                                                           \
    X(gossip, detector)                                                                                                \
    X(swim, swim)                                                                                                      \
    X(reliable_multicast, synchrony)                                                                                   \
    X(fifo_multicast, synchrony)                                                                                       \
    X(causal_multicast, synchrony)                                                                                     \
    X(atomic_multicast, synchrony)                                                                                     \
    X(fifo_atomic_multicast, synchrony)                                                                                \
    X(causal_atomic_multicast, synchrony)                                                                              \
    X(token_ring_multicast, token)                                                                                     \
    X(lamport_multicast, lamport)                                                                                      \
    X(virtual_synchrony, synchrony)                                                                                    \
    X(partitionable_synchrony, synchrony)                                                                              \
    /* a new one goes above this line */

#define PROTOCOL_DECLARE(name, picture) extern const struct protocol name##_protocol;
#define PROTOCOL_ADDRESS(name, picture) &name##_protocol,
PROTOCOL_LIST(PROTOCOL_DECLARE)

#endif
