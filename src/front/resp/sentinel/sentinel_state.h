/* What the part `sentinel` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_SENTINEL_SENTINEL_STATE_H
#define LOCKSTEP_FRONT_RESP_SENTINEL_SENTINEL_STATE_H

#include "front/resp/core/front_internal.h"

struct sentinel_state {
    struct sentinel *sentinel; /* sentinel/sentinel.h; NULL until a client of the cluster has used Sentinel */
    int64_t sentinel_ns;       /* when it looks at the cluster next */
};

static inline struct sentinel_state *sentinel_of(const struct front *front)
{
    return front_state(front, FRONT_PART_sentinel);
}

struct sentinel_client {
    bool asked_sentinel; /* it has sent SENTINEL */
};

static inline struct sentinel_client *sentinel_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_sentinel);
}

#endif
