/* What the part `cluster` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_CLUSTER_CLUSTER_STATE_H
#define LOCKSTEP_FRONT_RESP_CLUSTER_CLUSTER_STATE_H

#include "base/key_slot.h"
#include "front/resp/core/front_internal.h"

/* The slots whose keyspace notifications other masters send, and for how long that holds (cluster_events.c). */
struct cluster_front {
    int64_t until_ns, leaders_ns;
    uint64_t group_changes;
    uint8_t others_slots[SLOT_COUNT / 8]; /* a bit each */
    uint64_t share_number;                /* rises when those change */
};

static inline struct cluster_front *cluster_of(const struct front *front)
{
    return front_state(front, FRONT_PART_cluster);
}

struct cluster_client {
    uint64_t bytes_at_last_key; /* with LACKS_HINT: bytes_in at its last command that had a key, */
    int64_t hinted_ns;               /* and the change among the nodes for which it last got a hint */
};

static inline struct cluster_client *cluster_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_cluster);
}

#endif
