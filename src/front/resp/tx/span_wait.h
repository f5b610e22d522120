/* Blocking commands whose keys are in several shards, or whose shard was split while they waited.
 *
 * No shard holds such a command, so it cannot be served twice. The front goes round three steps instead:
 *
 *   look    it reads which keys have something (service/kv/wait/kv_ready.h)
 *   take    it runs the command for only those keys, as a transaction, which never waits. For a pop that is the first
 *           such key, so no value travels between shards. Any answer but null is the client's
 *   watch   it sleeps in the line of a lookout at each key, and looks again when one of them calls it
 *
 * A gateway cannot watch, and the library's shared connection must not wait. There the whole command runs once, and
 * the answer is an error if it would have to wait.
 *
 *     span_wait.c    the steps
 *     span_words.c   the arguments of the commands
 *     lookout.c      the lookouts */
#ifndef LOCKSTEP_FRONT_BLOCK_SPAN_WAIT_H
#define LOCKSTEP_FRONT_BLOCK_SPAN_WAIT_H

#include "front/resp/core/front_internal.h"

/* Begins such a command. Nothing of its connection is unanswered. */
front_control span_wait_call;
/* A shard has refused the command in connection->blocking, the only unanswered one. True: it goes on waiting here.
 * A command on a lock or queue is to be handed to the new shard instead, and only gets the rest of its timeout. */
bool span_wait_adopt(struct connection *connection, struct span refusal);
/* Hears the answer to the slot of a connection that has a span_wait. True: it is not for the client. */
bool span_wait_hears(struct connection *connection, const struct answer *answer);
/* For a command of a client that cannot wait, which a split has turned into a transaction: the error that replaces its
 * answer if it would have had to wait. Otherwise NULL. */
const char *span_wait_error_for(struct front *front, struct span encoded, const struct answer *answer);
/* CLIENT UNBLOCK. False: it may be taking something right now, so ask again in a moment. */
bool span_wait_unblock(struct connection *connection, bool error);
void span_wait_free(struct connection *connection);

#endif
