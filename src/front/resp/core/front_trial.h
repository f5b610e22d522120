/* Writes that are tried as linearizable reads, which cost no disk.
 *
 * Where this node's own state says that a write is futile (service/kv/kv_futile.h), it is handed in as a read. The
 * answer counts if it is no error and all earlier requests of the connection are answered. Otherwise the trial has
 * failed, without any effect: the command stays in its slot, and goes through the log once all trials of the
 * connection are back. Only trials follow a trial, so the connection's order holds; other connections notice nothing.
 *
 * A trial counts among its connection's `reads` and `trials` until it is answered or has become an update. */
#ifndef LOCKSTEP_FRONT_TRIAL_H
#define LOCKSTEP_FRONT_TRIAL_H

#include "front/resp/core/front_internal.h"

/* So many chances a connection lets pass after a trial has failed or held another command up, which costs a round. */
enum { TRIAL_REST = 32 };

/* Of a command that may be futile: is it to be tried? Then the window for reads has room. */
bool trial_is_promising(const struct front_call *call, uint32_t group);
/* Hears the node's answer to a trial. True: it is not for the client. */
bool trial_failed(struct connection *connection, uint32_t sequence, const struct answer *answer);
/* After any answer to a connection that has failed trials, and no deferred requests. */
void trials_go_on(struct connection *connection);

#endif
