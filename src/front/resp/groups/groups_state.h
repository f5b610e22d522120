/* What the part `groups` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_GROUPS_GROUPS_STATE_H
#define LOCKSTEP_FRONT_RESP_GROUPS_GROUPS_STATE_H

#include "front/resp/core/front_internal.h"

struct groups_state {
    int64_t upkeep_ns;       /* none before */
    bool upkeep_done;        /* all is told, or under way, */
    uint64_t upkeep_changes; /* as of these node_group_changes */
};

static inline struct groups_state *groups_of(const struct front *front)
{
    return front_state(front, FRONT_PART_groups);
}

struct groups_client {
    char *asked_group; /* by GROUP.INFO; NULL before the first */
};

static inline struct groups_client *groups_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_groups);
}

#endif
