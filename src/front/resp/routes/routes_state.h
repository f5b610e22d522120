/* What the part `routes` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_ROUTES_ROUTES_STATE_H
#define LOCKSTEP_FRONT_RESP_ROUTES_ROUTES_STATE_H

#include "front/resp/core/front_internal.h"

struct running_routes {
    struct route_runner *runners;
    uint64_t version;          /* of the rules that they follow */
    uint64_t own;              /* a bit for the rank of each of those that runs here */
    struct broker_link *link;  /* NULL until a route needs the MQTT broker */
    uint64_t link_connections; /* that were ever made */
    bool link_has_news;
};

static inline struct running_routes *routes_of(const struct front *front)
{
    return front_state(front, FRONT_PART_routes);
}

#endif
