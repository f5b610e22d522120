/* What the part `memory` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_MEMORY_MEMORY_STATE_H
#define LOCKSTEP_FRONT_RESP_MEMORY_MEMORY_STATE_H

#include "front/resp/core/front_internal.h"
#include "front/resp/memory/front_growth.h"

struct memory_state {
    bool full;   /* there is more data than memory_bytes_max: as of the last turn */
    bool varies; /* front.memory_flags depend on the command's keys (front_memory.h) */
    struct growth_claims claims;
};

static inline struct memory_state *memory_state_of(const struct front *front)
{
    return front_state(front, FRONT_PART_memory);
}

static inline struct growth_claims *claims_of(const struct front *front)
{
    return &memory_state_of(front)->claims;
}

static inline struct growth *growth_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_memory);
}

#endif
