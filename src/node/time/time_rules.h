/* The rules of the node's part `time` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_TIME_TIME_RULES_H
#define LOCKSTEP_NODE_TIME_TIME_RULES_H

#include "contract/rules.h"

/* All timeouts are those of a near network. */
#define SAFEGUARD_ROUND_TRIPS_ADDED "distance:round-trips-ignored"
/* The error bound of a clock stays as it was when the clock was read. */
#define SAFEGUARD_BOUND_GROWS "clocks:bound-stays"

#define TIME_RULES SAFEGUARD_ROUND_TRIPS_ADDED, SAFEGUARD_BOUND_GROWS

#endif
