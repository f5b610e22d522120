/* What the part `listen` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_LISTEN_LISTEN_STATE_H
#define LOCKSTEP_FRONT_RESP_LISTEN_LISTEN_STATE_H

#include "front/resp/core/front_internal.h"

struct listen_client {
    int64_t lags_ns; /* its unsent output has been above the soft limit since then; 0: it is not */
};

static inline struct listen_client *listen_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_listen);
}

#endif
