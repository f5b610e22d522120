/* The rules of the node's part `gateway` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_GATEWAY_GATEWAY_RULES_H
#define LOCKSTEP_NODE_GATEWAY_GATEWAY_RULES_H

#include "contract/rules.h"

/* A gateway's request that the protocol has no room for is dropped, and so are those that follow it. */
#define RULE_RETURNED_KEPT "gateway:returned-dropped"

#define GATEWAY_RULES RULE_RETURNED_KEPT

#endif
