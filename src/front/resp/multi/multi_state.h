/* What the part `multi` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_MULTI_MULTI_STATE_H
#define LOCKSTEP_FRONT_RESP_MULTI_MULTI_STATE_H

#include "front/resp/core/front_internal.h"

struct multi_client {
    uint8_t exec_room; /* that its last transaction was deferred for; 0: none */
};

static inline struct multi_client *multi_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_multi);
}

#endif
