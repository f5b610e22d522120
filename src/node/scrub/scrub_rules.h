/* The rules of scrubbing that the laboratory can switch off (contract/rules.h). */
#ifndef LOCKSTEP_NODE_SCRUB_SCRUB_RULES_H
#define LOCKSTEP_NODE_SCRUB_SCRUB_RULES_H

#include "contract/rules.h"

/* A digest is compared with the member's latest, whatever its index. */
#define SCRUB_ANY_INDEX "scrub:any-index"
/* A member takes itself for wrong as soon as one other differs from it. */
#define SCRUB_ONE_WITNESS "scrub:one-witness"
/* A member that differs starts again from its own checkpoint, which may hold the same fault. */
#define SCRUB_CHECKPOINT_KEPT "scrub:checkpoint-kept"
/* A damaged file counts as repaired, and stays. */
#define SCRUB_DAMAGE_KEPT "scrub:damage-kept"
/* A node stops when it cannot read a record, even one that it has executed. */
#define SCRUB_UNREADABLE_STOPS "scrub:unreadable-stops"

#define SCRUB_RULES SCRUB_ANY_INDEX, SCRUB_ONE_WITNESS, SCRUB_CHECKPOINT_KEPT, SCRUB_DAMAGE_KEPT, SCRUB_UNREADABLE_STOPS

#endif
