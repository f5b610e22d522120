/* The short path of the two most frequent commands: GET, and SET without options, of a small string.
 *
 * Other commands pass the checks of shards, transactions, eviction, the meter, the answer's room and notices, which
 * together cost more than a look-up. While none of these has anything to do, the two commands skip them.
 *
 * The state, the answer and the figures must be exactly those of the long path. Members may take different paths for
 * the same command, since only some of them want notices. So a feature that concerns every command needs a bit in
 * kv.watchers (kv_state.h). kv_plain_test.c compares the two paths. */
#ifndef LOCKSTEP_SERVICE_KV_PLAIN_H
#define LOCKSTEP_SERVICE_KV_PLAIN_H

#include "service/kv/kv_state.h"

/* Executes the delivered command and appends its answer. False: it needs the long path, and nothing has changed. */
bool kv_plain_execute(struct kv *kv, const struct delivery *delivery, struct buffer *reply);

#endif
