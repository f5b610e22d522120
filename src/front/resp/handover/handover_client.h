/* What the part `handover` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_HANDOVER_HANDOVER_CLIENT_H
#define LOCKSTEP_FRONT_RESP_HANDOVER_HANDOVER_CLIENT_H

#include "front/resp/core/front_internal.h"

struct handover_client {
    struct arrival *arrival; /* NULL unless it comes from another process, and has not gone on yet */
};

static inline struct handover_client *handover_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_handover);
}

#endif
