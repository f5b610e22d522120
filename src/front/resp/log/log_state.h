/* What the part `log` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_LOG_LOG_STATE_H
#define LOCKSTEP_FRONT_RESP_LOG_LOG_STATE_H

#include "front/resp/core/front_internal.h"
#include "front/resp/log/audit.h"

static inline struct audit *audit_of(const struct front *front)
{
    return front_state(front, FRONT_PART_log);
}

struct audit_client {
    struct audit_entry *entries; /* its changes whose outcome is not known yet */
};

static inline struct audit_client *audit_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_log);
}

#endif
