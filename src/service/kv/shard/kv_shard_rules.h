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

#define KV_SHARD_RULES SHARD_OWNER_UNCHECKED, SHARD_REFUSAL_OVERTAKEN, SHARD_PREPARED_IGNORED, SHARD_WAITERS_KEPT

#endif
