/* A DNS server for one flat zone: the TXT record of NAME.ZONE is the value of the key PREFIX + NAME.
 *
 *     dns_front.c     UDP, TCP and options: the front as its host sees it
 *     dns_lookup.c    from a query to its response
 *     dns_message.c   the bytes of both
 *     dns_client.c    its client in the simulator */
#ifndef LOCKSTEP_DNS_DNS_FRONT_H
#define LOCKSTEP_DNS_DNS_FRONT_H

#include "access/front_kind.h"
#include "dns/dns_message.h"

/* Places in front_kind.options. */
enum { DNS_OPTION_ZONE, DNS_OPTION_PREFIX, DNS_OPTION_USER };

enum {
    DNS_PREFIX_SIZE_MAX = 256,
    DNS_CONNECTIONS_MAX = 64,
    DNS_SIZE_SIZE = 2, /* of the size that stands in front of a message */
};

struct dns_front {
    struct access access;
    struct dns_name zone;
    const char *prefix, *user;
    uint32_t lookup_count;
    struct buffer datagrams; /* to be sent, each a return address, a size and a message */
    size_t datagrams_taken;  /* bytes of those that the host has */
    struct dns_connection *connections[DNS_CONNECTIONS_MAX];
    uint32_t connection_count;
};

struct dns_connection {
    struct dns_front *front;
    void *host_data;
    struct buffer input, output;
    uint32_t lookup_count;
    int64_t active_ns; /* of its last whole query or response */
    bool ready;        /* the host is to look at it */
    bool paused;       /* the host does not read it */
    bool over;         /* the client sends no more */
    bool broken;       /* it is closed without more output */
    bool gone;         /* the host has closed it; it is freed with its last lookup */
};

/* A query, and who is to get its response. */
struct dns_lookup {
    struct dns_front *front;
    struct dns_connection *connection; /* NULL: it came in a datagram, from this address */
    struct return_address address;
    struct dns_query query;
};

/* Reads the message into lookup->query, and responds now or when the group has answered. Both are borrowed. */
void dns_take_query(struct dns_lookup *lookup, struct span message);
/* Drops its input and output, and has the host close it. */
void dns_connection_break(struct dns_connection *connection);
/* Frees it if the host has closed it and it has no lookups left. */
void dns_connection_free_if_unused(struct dns_connection *connection);

#endif
