/* How routes reach the MQTT broker. The host names the functions, so that this front can be linked without them. */
#ifndef LOCKSTEP_FRONT_ROUTE_BROKER_H
#define LOCKSTEP_FRONT_ROUTE_BROKER_H

#include "access/broker_link.h"

/* Each function is the one of access/broker_link.h or service/broker/broker.h with that name, except that `create` is
 * broker_link_create_on_demand. */
struct route_broker {
    uint32_t door;        /* of the node, which nothing else uses */
    const char *protocol; /* of the group, if a route creates it; borrowed; NULL: that of the cluster */
    struct broker_link *(*create)(const struct access_setup *setup, const char *protocol,
                                  const struct broker_listener *listener);
    void (*destroy)(struct broker_link *link);
    void (*add)(struct broker_link *link, const struct broker_step *step);
    size_t (*step_bytes_max)(const struct broker_link *link);
    bool (*turn)(struct broker_link *link, int64_t now_ns);
    int64_t (*next_ns)(const struct broker_link *link);
    bool (*filter_append)(struct buffer *list, const struct broker_filter *filter);
};

#endif
