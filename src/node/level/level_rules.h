/* The rules of the node's part `level` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_LEVEL_LEVEL_RULES_H
#define LOCKSTEP_NODE_LEVEL_LEVEL_RULES_H

#include "contract/rules.h"

/* The leader raises the level while a member still runs an older build. */
#define RULE_LEVEL_AWAITS_ALL "level:members-not-awaited"
/* The data directory does not say that it holds newer formats, so an older build misreads it. */
#define RULE_LEVEL_RECORDED "level:not-recorded"

#define LEVEL_RULES RULE_LEVEL_AWAITS_ALL, RULE_LEVEL_RECORDED

#endif
