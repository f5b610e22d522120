/* The checkers that every campaign has for the group `default`, in a run of the mixed campaign. */
#ifndef LOCKSTEP_LAB_MIX_MIX_JUDGES_H
#define LOCKSTEP_LAB_MIX_MIX_JUDGES_H

#include "lab/mix/feature.h"

/* Before the world is made. Returns the watch for its options, which is valid until the next call. */
struct world_watch mix_judges_begin(const struct mix *mix);
/* After a run without a violation. */
void mix_judges_finish(struct world *world);

#endif
