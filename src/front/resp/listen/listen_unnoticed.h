/* Commands of tracking clients whose execution makes no notices for them: those that run as a transaction over several
 * shards, and those that wait for a transaction.
 *
 * The front notes the keys of such a command before it begins. When the answer comes, the keys that it has read are
 * tracked. Those that have changed meanwhile are invalidated behind the answer instead, and so are the cached keys that
 * it has written. If the keys are not known, as for a script, the whole cache is invalidated. */
#ifndef LOCKSTEP_FRONT_LISTEN_UNNOTICED_H
#define LOCKSTEP_FRONT_LISTEN_UNNOTICED_H

#include "front/resp/core/connection.h"

/* That slot is about to run the encoded command. listen_unnoticed (listening.h) takes its answer. */
void listen_note_keys(struct connection *asker, uint32_t sequence, struct span command);
void listen_forget_keys(struct connection *asker);
/* The same if that command has just been answered. */
void listen_forget_answered(struct connection *asker);
/* The key may have changed; NULL: any key may have. */
void listen_noted_key_changed(struct front *front, const struct span *key);

/* From listen_invalidate.c: invalidates a key for one connection; NULL: all keys. */
void listen_invalidate_for(struct connection *connection, const struct span *key);

#endif
