/* The rules of the node's part `referral` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_REFERRAL_REFERRAL_RULES_H
#define LOCKSTEP_NODE_REFERRAL_REFERRAL_RULES_H

#include "contract/rules.h"

/* A client that asked one node for the master stays at that master when it is partitioned. */
#define SAFEGUARD_REFERRAL_TOLD "referral:peers-not-told"

#define REFERRAL_RULES SAFEGUARD_REFERRAL_TOLD

#endif
