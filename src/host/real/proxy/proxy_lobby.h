/* Where the connections of load balancers wait until their header (proxy_header.h) has come. It is taken off the socket
 * before anything else reads it, so TLS and all limits see the client behind it. */
#ifndef LOCKSTEP_HOST_REAL_PROXY_PROXY_LOBBY_H
#define LOCKSTEP_HOST_REAL_PROXY_PROXY_LOBBY_H

#include "base/list.h"
#include "host/real/client_ports.h"
#include "host/real/proxy/proxy_header.h"

enum { PROXY_GUESTS_MAX = 256 };

/* Its owner fills in the first part, and initialises the list. */
struct proxy_lobby {
    struct proxy_networks proxies;
    uv_loop_t *loop;
    void *context;
    /* Takes over the socket. */
    void (*admit)(void *context, int fd, const struct socket_address *from, enum port_kind kind);
    void (*complain)(void *context, const char *sentence);

    struct link guests; /* the oldest first */
    uint32_t count;
};

/* Takes over any new connection, and admits one that is not from a proxy at once. A guest waits for 10 seconds, or
 * until it is the oldest of too many. */
void proxy_lobby_enter(struct proxy_lobby *lobby, int fd, const struct socket_address *from, enum port_kind kind);
/* Closes all guests' connections. */
void proxy_lobby_clear(struct proxy_lobby *lobby);

#endif
