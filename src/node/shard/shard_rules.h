/* The rules of the node's part `shard` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_SHARD_SHARD_RULES_H
#define LOCKSTEP_NODE_SHARD_SHARD_RULES_H

#include "contract/rules.h"

/* The parent writes checkpoints before its heir has a quorum, so the state at the split can be lost. */
#define SHARD_STATE_NOT_KEPT "shard:state-not-kept"
/* The heir keeps its parent's sessions, and takes new requests for old ones. */
#define SHARD_SESSIONS_INHERITED "shard:sessions-inherited"

#define SHARD_RULES SHARD_STATE_NOT_KEPT, SHARD_SESSIONS_INHERITED

#endif
