/* The rules of PBFT's pace and log that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_PBFT_RULES_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_PBFT_RULES_H

#include "contract/rules.h"

/* The log is cut only at checkpoints that a quorum orders. */
#define SAFEGUARD_CUTS_ALONE "pbft:cut-needs-quorum"
/* A member that waits for a NEW-VIEW leaves a working view. */
#define SAFEGUARD_LATECOMER_WAITS "pbft:latecomer-runs-ahead"
/* A PRE-PREPARE is accepted where the NEW-VIEW has decided. */
#define SAFEGUARD_DECIDED_KEPT "pbft:decided-offered-again"

#define PBFT_RULES SAFEGUARD_CUTS_ALONE, SAFEGUARD_LATECOMER_WAITS, SAFEGUARD_DECIDED_KEPT

#endif
