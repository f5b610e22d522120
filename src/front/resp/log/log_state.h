/* What the part `log` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_LOG_LOG_STATE_H
#define LOCKSTEP_FRONT_RESP_LOG_LOG_STATE_H

#include "front/resp/core/front_internal.h"

static inline struct audit *audit_of(const struct front *front)
{
    return front_state(front, FRONT_PART_log);
}

#endif
