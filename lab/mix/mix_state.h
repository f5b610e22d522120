/* For finding out why a run of the mixed campaign has stalled. */
#ifndef LOCKSTEP_LAB_MIX_MIX_STATE_H
#define LOCKSTEP_LAB_MIX_MIX_STATE_H

#include "lab/mix/feature.h"

/* Writes the state of every group at every node to the trace, if there is one. */
void mix_trace_state(struct world *world);

#endif
