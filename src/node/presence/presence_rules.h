/* The rules of the node's part `presence` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_PRESENCE_PRESENCE_RULES_H
#define LOCKSTEP_NODE_PRESENCE_PRESENCE_RULES_H

#include "contract/rules.h"

/* A node takes every node for down with which it has no connection. */
#define SAFEGUARD_PRESENCE_TOLD "presence:not-told"

#define PRESENCE_RULES SAFEGUARD_PRESENCE_TOLD

#endif
