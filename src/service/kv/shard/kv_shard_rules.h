/* The rules of a shard's keyspace that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_SERVICE_KV_SHARD_KV_SHARD_RULES_H
#define LOCKSTEP_SERVICE_KV_SHARD_KV_SHARD_RULES_H

#include "contract/rules.h"

/* A shard executes every command that a node's directory has sent to it. */
#define SHARD_OWNER_UNCHECKED "shard:owner-not-checked"
/* What follows a refused command in its pipeline is executed before it. */
#define SHARD_REFUSAL_OVERTAKEN "shard:refusal-overtaken"
/* A split aborts prepared transactions, as it does open ones. */
#define SHARD_PREPARED_IGNORED "shard:prepared-not-awaited"
/* Clients that wait for a key of the heir go on waiting at the parent. */
#define SHARD_WAITERS_KEPT "shard:waiters-not-handed-back"
/* A shard agrees to a new prefix without looking at its keys, and goes on taking keys with it. */
#define SHARD_PREFIX_UNCHECKED "shard:prefix-not-entered"
/* An heir forgets the last fencing token. */
#define SHARD_TOKEN_FORGOTTEN "shard:token-forgotten"
/* An heir forgets the agreed time, which can then go back. */
#define SHARD_TIME_FORGOTTEN "shard:time-forgotten"
/* An heir ignores the records of ONCE that it has from its parent. */
#define SHARD_ONCE_FORGOTTEN "shard:once-forgotten"
/* A split does not change the versions that WATCH compares. */
#define SHARD_WATCH_KEPT "shard:watch-outlives-split"

#define KV_SHARD_RULES                                                                                                 \
    SHARD_OWNER_UNCHECKED, SHARD_REFUSAL_OVERTAKEN, SHARD_PREPARED_IGNORED, SHARD_WAITERS_KEPT, SHARD_TOKEN_FORGOTTEN, \
        SHARD_TIME_FORGOTTEN, SHARD_ONCE_FORGOTTEN, SHARD_WATCH_KEPT, SHARD_PREFIX_UNCHECKED

#endif
