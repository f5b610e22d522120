/* The rules of the node's part `remote` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_REMOTE_REMOTE_RULES_H
#define LOCKSTEP_NODE_REMOTE_REMOTE_RULES_H

#include "contract/rules.h"

/* A new remote member numbers its updates from 1, so the group takes them for earlier ones. */
#define RULE_NUMBERS_RISE "remote:numbers-reused"

#define REMOTE_RULES RULE_NUMBERS_RISE

#endif
