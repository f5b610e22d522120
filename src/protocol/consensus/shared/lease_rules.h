/* The rules of leases that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_LEASE_RULES_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_LEASE_RULES_H

#include "contract/rules.h"

/* A follower votes while its promise lasts. */
#define LEASE_VOTES_EARLY "lease:votes-despite-promise"
/* A follower campaigns while its promise lasts. */
#define LEASE_CAMPAIGNS_EARLY "lease:campaigns-despite-promise"
/* A broken connection, or the word of a failure detector, ends the promise. */
#define LEASE_SUSPICION_ENDS "lease:suspicion-ends-promise"
/* A member that starts has promised nothing. */
#define LEASE_START_FORGETS "lease:start-forgets-promise"
/* The leader counts from when the answer arrives. */
#define LEASE_FROM_ANSWER "lease:counted-from-answer"
/* The leader counts on the whole length. */
#define LEASE_DRIFT_IGNORED "lease:drift-ignored"
/* The leader judges reads by the clock of the turn before they arrived. */
#define LEASE_CLOCK_EARLY "lease:clock-read-early"
/* The time of a rest does not count for the leader's lease. */
#define LEASE_REST_RENEWS "lease:rest-renews-lease"

#define LEASE_RULES                                                                                                    \
    LEASE_VOTES_EARLY, LEASE_CAMPAIGNS_EARLY, LEASE_SUSPICION_ENDS, LEASE_START_FORGETS, LEASE_FROM_ANSWER,            \
        LEASE_DRIFT_IGNORED, LEASE_CLOCK_EARLY, LEASE_REST_RENEWS

#endif
