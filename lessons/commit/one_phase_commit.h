/* One-phase commit: the coordinator says DO, and that is all. It is here to be seen failing.
 *
 * It is what two-phase commit improves on (two_phase_commit.h): there a participant may say no.
 *
 * The first member coordinates, once all have said HERE; the others send it what their clients ask (ASK). A participant
 * takes the commands in the order of DO, asks its service about each by delivering it as read, and does it unless that
 * is an error. The client gets the answer of its own node's service.
 *
 * Intuition. Members that hold the same and hear the same can or cannot alike, so all is well while nothing fails. One
 * that cannot, when the others can, has no message to say so: they commit without its vote (AC3), and it aborts (AC1).
 *
 * Limits. Nothing is stored, repeated or recognised as doubled; an ASK before the last HERE is lost.
 * A bundle has at most ONE_PHASE_COMMIT_BYTES_MAX, and a participant at which ONE_PHASE_COMMIT_QUEUE_BYTES wait
 * misses what comes. Calls of the service are dropped. */
#ifndef LOCKSTEP_PROTOCOL_COMMIT_ONE_PHASE_COMMIT_H
#define LOCKSTEP_PROTOCOL_COMMIT_ONE_PHASE_COMMIT_H

#include "contract/protocol.h"

enum { ONE_PHASE_COMMIT_BYTES_MAX = 64 << 10, ONE_PHASE_COMMIT_QUEUE_BYTES = 1 << 20 };

extern const struct protocol one_phase_commit_protocol;

/* A transaction is named by its client's session and its number there. */
struct one_phase_outcome {
    uint32_t node;
    uint64_t incarnation, number; /* number 0: there has been none */
    bool committed;
};

/* Of the last transaction that this member decided. */
struct one_phase_outcome one_phase_commit_last(const void *self);

#endif
