/* What the part `consistency` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_CONSISTENCY_CONSISTENCY_STATE_H
#define LOCKSTEP_FRONT_RESP_CONSISTENCY_CONSISTENCY_STATE_H

#include "front/resp/consistency/freshness.h"
#include "front/resp/core/front_internal.h"

static inline struct local_reads *local_reads_of(const struct front *front)
{
    return front_state(front, FRONT_PART_consistency);
}

#endif
