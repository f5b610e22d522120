/* The header by which a load balancer tells whose connection it passes on: versions 1 and 2 of HAProxy's PROXY
 * protocol. And the list of addresses from which that is believed. */
#ifndef LOCKSTEP_HOST_REAL_PROXY_PROXY_HEADER_H
#define LOCKSTEP_HOST_REAL_PROXY_PROXY_HEADER_H

#include "base/bytes.h"
#include "host/real/socket.h"

enum { PROXY_HEADER_SIZE_MAX = 4096, PROXY_NETWORKS_MAX = 64 };

/* Takes any bytes, and returns the size of the header that they begin with. 0: they are the beginning of one. -1: they
 * are none. `client` is replaced, unless the header names no client, as that of a health check does. */
int proxy_header_read(struct span bytes, struct socket_address *client);

struct proxy_networks {
    uint32_t count;
    struct proxy_network {
        uint8_t bytes[16]; /* IPv4 as it is mapped into IPv6 */
        uint32_t bits;
    } list[PROXY_NETWORKS_MAX];
};

/* From "ADDRESS[/BITS],...", which may be NULL or empty. False: it is no such list, or too long. */
bool proxy_networks_parse(const char *text, struct proxy_networks *out);
bool proxy_networks_have(const struct proxy_networks *networks, const struct socket_address *address);

#endif
