/* What the part `cluster` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_CLUSTER_CLUSTER_STATE_H
#define LOCKSTEP_FRONT_RESP_CLUSTER_CLUSTER_STATE_H

#include "front/resp/core/front_internal.h"

struct cluster_client {
    uint64_t bytes_at_last_key; /* with LACKS_HINT: bytes_in at its last command that had a key, */
    int64_t hinted_ns;          /* and the change among the nodes for which it last got a hint */
};

static inline struct cluster_client *cluster_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_cluster);
}

#endif
