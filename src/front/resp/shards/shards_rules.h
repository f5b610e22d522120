/* The rules of shards that fronts keep, and that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_FRONT_SHARDS_SHARDS_RULES_H
#define LOCKSTEP_FRONT_SHARDS_SHARDS_RULES_H

#include "contract/rules.h"

/* A command without keys goes only to the shards in the node's directory, whichever slots their answers name. */
#define SHARD_SLOTS_UNCHECKED "shard:slots-not-checked"
/* Two shards' answers about keys are both used, although the same slots have been in both. */
#define SHARD_OVERLAP_KEPT "shard:overlap-kept"
/* A command that has had no answer in time is routed anew, as a refused one is. */
#define SHARD_UNANSWERED_REROUTED "shard:unanswered-rerouted"
/* A transaction's step that a split has made fail goes on to the heir. */
#define SHARD_STEP_REROUTED "shard:step-rerouted"
/* Steps that go to all shards at once wait for locks, although they keep no order of the shards. */
#define SHARD_FIRST_ATTEMPT_WAITS "shard:first-attempt-waits"
/* A plain client's pipeline goes to all its shards at once, without a transaction. */
#define SHARD_BATCH_UNORDERED "shard:batch-unordered"
/* A read of several shards without locks does not check that its keys have stayed the same. */
#define SHARD_READ_UNCHECKED "shard:read-unchecked"

#define FRONT_SHARD_RULES                                                                                              \
    SHARD_SLOTS_UNCHECKED, SHARD_UNANSWERED_REROUTED, SHARD_STEP_REROUTED, SHARD_FIRST_ATTEMPT_WAITS,                  \
        SHARD_BATCH_UNORDERED, SHARD_READ_UNCHECKED, SHARD_OVERLAP_KEPT

#endif
