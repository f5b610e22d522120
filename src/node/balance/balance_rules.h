/* The rules of this part that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_BALANCE_BALANCE_RULES_H
#define LOCKSTEP_NODE_BALANCE_BALANCE_RULES_H

#include "contract/rules.h"

/* Placement takes all nodes for those of one zone, so the loss of a zone can stop shards. */
#define BALANCE_ZONES_IGNORED "balance:zones-ignored"
/* Placement has no margins, so copies and leaders go back and forth while the figures waver. */
#define BALANCE_ONE_THRESHOLD "balance:one-threshold"
/* The copies of a node are replaced as soon as it is down. */
#define BALANCE_DEAD_AT_ONCE "balance:dead-at-once"

#define BALANCE_RULES BALANCE_ZONES_IGNORED, BALANCE_ONE_THRESHOLD, BALANCE_DEAD_AT_ONCE

#endif
