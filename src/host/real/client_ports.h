/* The ports at which clients connect: a plain one and one for TLS, on the same hosts. Each may come and go. The
 * cluster port is on those hosts too, and stays. */
#ifndef LOCKSTEP_HOST_REAL_CLIENT_PORTS_H
#define LOCKSTEP_HOST_REAL_CLIENT_PORTS_H

#include <uv.h>

#include "host/real/parcel.h"
#include "host/real/socket.h"

enum { CLIENT_HOSTS_MAX = 16 };

/* A further host on which each port listens, as Redis' `bind` names it. */
struct client_host {
    struct socket_address address;
    bool optional; /* it is left out if this machine does not have the address */
};

struct client_port {
    struct client_ports *ports;
    struct acceptor *acceptor;
    int fd; /* the acceptor's */
    uint16_t number;
    struct client_port *first, *next; /* the same port has one of these for each host */
};

/* The cluster port takes both kinds of connections while both other ports are open, and otherwise the kind of the one
 * that is. */
enum port_kind { PORT_PLAIN, PORT_TLS, PORT_EITHER };

/* Its owner fills in the first part. */
struct client_ports {
    uv_loop_t *loop;
    void *context;
    void (*accepted)(void *context, int fd, const struct socket_address *from, enum port_kind kind);
    void (*complain)(void *context, const char *sentence);
    struct parcel *parcel;                /* sockets come from it and go into it; may be NULL */
    const struct client_host *more_hosts; /* borrowed */
    uint32_t more_host_count;

    struct socket_address host;
    struct client_port *plain, *tls, *cluster; /* NULL: closed */
    int spare_fd; /* given up to accept, and close, a connection when the process has no descriptor left */
};

/* On the host of "host:port"; none listens yet. 0, or a negative error with a sentence. */
int client_ports_open(struct client_ports *ports, const char *listen, char *why, size_t why_size);
/* Two different numbers; 0 closes. After an error all is as it was. */
int client_ports_set(struct client_ports *ports, uint16_t plain, uint16_t tls, char *why, size_t why_size);
int client_ports_add_cluster(struct client_ports *ports, uint16_t number, char *why, size_t why_size);
/* They go on listening in the parcel: who connects waits there for the next process. */
void client_ports_pack(struct client_ports *ports);
void client_ports_close(struct client_ports *ports);

#endif
