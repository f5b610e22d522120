/* The rules of the node's part `companion` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_COMPANION_COMPANION_RULES_H
#define LOCKSTEP_NODE_COMPANION_COMPANION_RULES_H

#include "contract/rules.h"

/* Subscribers of a node that missed messages stay open. */
#define SAFEGUARD_TOPIC_GAP_TOLD "topics:gap-untold"

#define COMPANION_RULES SAFEGUARD_TOPIC_GAP_TOLD

#endif
