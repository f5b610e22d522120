/* Limits on what all PBFT groups of a node together spend on view changes. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_CROWD_H
#define LOCKSTEP_NODE_KERNEL_NODE_CROWD_H

#include "node/kernel/node_internal.h"

/* True when the member should take a checkpoint now, so that its next view change is short. */
bool member_carries_too_much(struct member *member);

/* True when this repeated message to one receiver may be sent now; it then counts against that receiver's pace. */
bool member_may_repeat(struct member *member, const struct effect_send *send);

/* To be called before the member's view number is set to `number`. */
void member_wave_note(struct member *member, uint64_t number);

/* What is added to the member's `event.late_ns` because other groups are changing their view with it. To be called only
 * before the node's `wave_ends_ns`. */
int64_t member_wave_late_ns(const struct member *member);

#endif
