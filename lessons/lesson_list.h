/* The protocols and services for study, one line each, in the form of protocol/protocol_list.h and
 * service/service_list.h. */
#ifndef LOCKSTEP_LESSONS_LESSON_LIST_H
#define LOCKSTEP_LESSONS_LESSON_LIST_H

#include "protocol/protocol_list.h"
#include "service/service_list.h"

/* The C library has only the lessons that a release had in it, because a server with `--lab yes` can make a program's
 * node a member of their groups. Mark every new lesson. */
#ifdef LOCKSTEP_EMBEDDED
#define NOT_IN_LIBRARY(entry)
#else
#define NOT_IN_LIBRARY(entry) entry
#endif

#define LESSON_PROTOCOL_LIST(X)                                                                                        \
    NOT_IN_LIBRARY(X(pbft, pbft))                                                                                      \
    X(one_phase_commit, commit)                                                                                        \
    X(two_phase_commit, commit)                                                                                        \
    X(presumed_abort, commit)                                                                                          \
    X(presumed_commit, commit)                                                                                         \
    X(three_phase_commit, cohort)                                                                                      \
    X(paxos_commit, cohort)                                                                                            \
    NOT_IN_LIBRARY(X(quorum_commit, cohort))                                                                           \
    X(anti_entropy, anti_entropy)                                                                                      \
    X(chandy_lamport, snapshot)                                                                                        \
    X(two_generals, two_generals)                                                                                      \
    X(flooding, rounds)                                                                                                \
    X(flooding_early, rounds)                                                                                          \
    NOT_IN_LIBRARY(X(byzantine_vectors, rounds))                                                                       \
    NOT_IN_LIBRARY(X(oral_messages, rounds))                                                                           \
    X(synod, synod)                                                                                                    \
    NOT_IN_LIBRARY(X(signed_messages, rounds))                                                                         \
    X(fuse, fuse)                                                                                                      \
    X(bully, election)                                                                                                 \
    X(ring_election, election)                                                                                         \
    X(membership_server, membership)                                                                                   \
    X(ack_multicast, reliable)                                                                                         \
    X(nak_multicast, reliable)                                                                                         \
    X(srm, reliable)                                                                                                   \
    X(hierarchical_multicast, reliable)                                                                                \
    X(remote_call, call)                                                                                               \
    NOT_IN_LIBRARY(X(mpi, mpi))                                                                                        \
    X(weighted_quorums, quorums)                                                                                       \
    NOT_IN_LIBRARY(X(independent_checkpoints, checkpoints))                                                            \
    NOT_IN_LIBRARY(X(coordinated_checkpoints, checkpoints))                                                            \
    NOT_IN_LIBRARY(X(restricted_checkpoints, checkpoints))                                                             \
    NOT_IN_LIBRARY(X(coffee_shop, coffee))                                                                             \
    NOT_IN_LIBRARY(X(pessimistic_logging, plain))                                                                      \
    NOT_IN_LIBRARY(X(optimistic_logging, plain))                                                                       \
    NOT_IN_LIBRARY(X(causal_logging, plain))                                                                           \
    NOT_IN_LIBRARY(X(sender_based_logging, sender_based))                                                              \
    NOT_IN_LIBRARY(X(primary_backup, primary_backup))                                                                  \
    NOT_IN_LIBRARY(X(local_write, local_write))                                                                        \
    NOT_IN_LIBRARY(X(active_replication, active_replication))                                                          \
    NOT_IN_LIBRARY(X(conits, conits))                                                                                  \
    NOT_IN_LIBRARY(X(causal_memory, causal_memory))                                                                    \
    NOT_IN_LIBRARY(X(weak_consistency, weak_consistency))                                                              \
    NOT_IN_LIBRARY(X(entry_consistency, entry_consistency))                                                            \
    NOT_IN_LIBRARY(X(session_guarantees, session_guarantees))                                                          \
    NOT_IN_LIBRARY(X(cache_invalidation, cache))                                                                       \
    NOT_IN_LIBRARY(X(cache_update, cache))                                                                             \
    NOT_IN_LIBRARY(X(dynamic_replication, host))                                                                       \
    NOT_IN_LIBRARY(X(chord, chord))                                                                                    \
    NOT_IN_LIBRARY(X(can, can))                                                                                        \
    NOT_IN_LIBRARY(X(superpeers, superpeers))                                                                          \
    NOT_IN_LIBRARY(X(broadcast_location, locating))                                                                    \
    NOT_IN_LIBRARY(X(forwarding_pointers, locating))                                                                   \
    NOT_IN_LIBRARY(X(home_location, locating))                                                                         \
    NOT_IN_LIBRARY(X(hierarchical_location, locating))                                                                 \
    NOT_IN_LIBRARY(X(iterative_resolution, resolution))                                                                \
    NOT_IN_LIBRARY(X(recursive_resolution, resolution))                                                                \
    NOT_IN_LIBRARY(X(cristian, clock))                                                                                 \
    NOT_IN_LIBRARY(X(ntp, clock))                                                                                      \
    NOT_IN_LIBRARY(X(berkeley, clock))                                                                                 \
    NOT_IN_LIBRARY(X(sockets, sockets))                                                                                \
    NOT_IN_LIBRARY(X(tuple_space, tuples))                                                                             \
    NOT_IN_LIBRARY(X(search_engine, search))                                                                           \
    NOT_IN_LIBRARY(X(file_server, file))                                                                               \
    NOT_IN_LIBRARY(X(tcp_handoff, handoff))                                                                            \
    NOT_IN_LIBRARY(X(tp_monitor, monitor))                                                                             \
    NOT_IN_LIBRARY(X(tunnel, tunnel))                                                                                  \
    NOT_IN_LIBRARY(X(n_version, voting))                                                                               \
    NOT_IN_LIBRARY(X(tmr_circuit, voting))                                                                             \
    NOT_IN_LIBRARY(X(home_agent, agent))                                                                               \
    NOT_IN_LIBRARY(X(flush_multicast, flush))                                                                          \
    /* a new one goes above this line */

#define LESSON_SERVICE_LIST(X)                                                                                         \
    X(token)                                                                                                           \
    X(account)                                                                                                         \
    X(till)                                                                                                            \
    X(proposal)                                                                                                        \
    X(desk)                                                                                                            \
    X(club)                                                                                                            \
    X(job)                                                                                                             \
    X(calls)                                                                                                           \
    X(relay)                                                                                                           \
    X(overlay)                                                                                                         \
    X(letters)                                                                                                         \
    X(naming)                                                                                                          \
    NOT_IN_LIBRARY(X(shapes))                                                                                          \
    X(coffee)                                                                                                          \
    X(clock)                                                                                                           \
    /* a new one goes above this line */

LESSON_PROTOCOL_LIST(PROTOCOL_DECLARE)
LESSON_SERVICE_LIST(SERVICE_DECLARE)

#endif
