/* A DNS server for the keys of the name service (service/names/names.h).
 *
 *     dns_front.c     UDP, TCP and options: the front as its host sees it
 *     dns_lookup.c    from a query to its response: rights, rates and the cache
 *     dns_copy.h      the node's copy of the keys: how old it is, and whether it has changed
 *     dns_zone.h      the authoritative answers, made from dns_entries.h
 *     dns_resolver.h  recursion for delegated zones
 *     dns_message.h   the bytes of queries and responses */
#ifndef LOCKSTEP_DNS_DNS_FRONT_H
#define LOCKSTEP_DNS_DNS_FRONT_H

#include "front/dns/dns_copy.h"
#include "front/dns/dns_resolver.h"

/* Places in front_kind.options. */
enum { DNS_OPTION_DOMAIN, DNS_OPTION_USER, DNS_OPTION_MAX_AGE, DNS_OPTION_NEGATIVE_TTL, DNS_OPTION_RATE };

enum {
    DNS_CONNECTIONS_MAX = 256,
    DNS_RATE_BUCKETS = 4096, /* machines that fall into one share a rate */
};

struct dns_front {
    struct access access;
    struct dns_zones zones;
    const char *user;
    struct dns_copy copy;
    struct dns_cache cache; /* of its own zones */
    uint64_t made;          /* responses so far */
    uint64_t requests;      /* queries so far, */
    uint64_t errors;        /* and those that have got neither records nor a denial */
    struct dns_resolver resolver;
    int64_t query_ns;                  /* what a datagram costs its machine; 0: there is no limit */
    int64_t paid_ns[DNS_RATE_BUCKETS]; /* the time up to which its datagrams have used its rate */
    struct buffer datagrams;           /* to be sent, each a return address, a size and a message */
    size_t datagrams_taken;            /* bytes of those that the host has */
    struct dns_connection *connections[DNS_CONNECTIONS_MAX];
    uint32_t connection_count;
};

struct dns_connection {
    struct dns_front *front;
    void *host_data;
    struct buffer input, output;
    uint32_t lookup_count; /* that wait for another server */
    int64_t active_ns;     /* of its last whole query or response */
    bool ready;            /* the host is to look at it */
    bool paused;           /* the host does not read it */
    bool over;             /* the client sends no more */
    bool broken;           /* it is closed without more output */
    bool gone;             /* the host has closed it; it is freed with its last lookup */
};

/* A query, and who is to get its response. */
struct dns_lookup {
    struct dns_waiter waiter;
    struct dns_front *front;
    struct dns_connection *connection; /* NULL: it came in a datagram, from this address */
    struct return_address address;
    uint64_t machine;
    struct dns_query query;
};

/* Reads the message into lookup->query, and responds now or when another server has answered. Both are borrowed. */
void dns_take_query(struct dns_lookup *lookup, struct span message);
/* For the front's resolver. */
dns_resolved dns_lookup_resolved;
/* Drops its input and output, and has the host close it. */
void dns_connection_break(struct dns_connection *connection);
/* Frees it if the host has closed it and it has no lookups left. */
void dns_connection_free_if_unused(struct dns_connection *connection);

#endif
