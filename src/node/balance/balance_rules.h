/* The rules of this part that the laboratory can switch off (contract/rules.h). */
#ifndef LOCKSTEP_NODE_BALANCE_BALANCE_RULES_H
#define LOCKSTEP_NODE_BALANCE_BALANCE_RULES_H

#include "contract/rules.h"

/* A deposed leader of `default` goes on moving shards, although its successor may have been told to pause. */
#define SAFEGUARD_ORDERS_FROM_LEADER "balance:orders-from-anyone"

#define BALANCE_RULES SAFEGUARD_ORDERS_FROM_LEADER

#endif
