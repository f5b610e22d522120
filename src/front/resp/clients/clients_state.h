/* What the part `clients` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_CLIENTS_CLIENTS_STATE_H
#define LOCKSTEP_FRONT_RESP_CLIENTS_CLIENTS_STATE_H

#include "front/resp/core/front_internal.h"

struct clients_state {
    int64_t writes_paused_ns;         /* until then; 0 without a pause */
    int64_t all_paused_ns;            /* never later than that */
    uint32_t sweep_place, sweep_left; /* places that the sweep's present round has not seen */
    int64_t sweep_ns;                 /* without a timeout or a soft limit, the next round does not begin before then */
};

static inline struct clients_state *clients_of(const struct front *front)
{
    return front_state(front, FRONT_PART_clients);
}

/* What a client has said about itself. */
struct client_wishes {
    char *library_name, *library_version;
    bool no_evict;
    bool takes_redirects; /* it has said CLIENT CAPA redirect */
};

static inline struct client_wishes *client_wishes_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_clients);
}

/* clients_memory.c */
/* NULL, or what is wrong with the text. */
const char *limits_memory_set(struct front *front, struct span text, bool commit);
/* Between commands. */
void limits_check_memory(struct front *front);

#endif
