/* The rules of reads under a leader that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_READS_RULES_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_READS_RULES_H

#include "contract/rules.h"

/* A follower asks again soon, and forgets its question. */
#define SAFEGUARD_LATE_ANSWERS "distance:late-answer-dropped"

#define READS_RULES SAFEGUARD_LATE_ANSWERS

#endif
