/* The rule about the prefixes in shards that the laboratory can switch off (contract/rules.h). */
#ifndef LOCKSTEP_NODE_PREFIX_PREFIX_RULES_H
#define LOCKSTEP_NODE_PREFIX_PREFIX_RULES_H

#include "contract/rules.h"

/* A shard forgets a prefix whose group can still be created, and then takes keys that belong to that group. */
#define PREFIX_FORGOTTEN_EARLY "prefix:forgotten-early"

#endif
