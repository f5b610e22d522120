/* The rules of the node's part `directory` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_DIRECTORY_DIRECTORY_RULES_H
#define LOCKSTEP_NODE_DIRECTORY_DIRECTORY_RULES_H

#include "contract/rules.h"

/* A node hosts a group without recording that first, so a restart drops what the group has stored. */
#define RULE_GROUPS_RECORDED "directory:groups-not-recorded"

#define DIRECTORY_RULES RULE_GROUPS_RECORDED

#endif
