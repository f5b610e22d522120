/* The authoritative server: from a question to a draft of its response (RFC 1034, 4.3.2; RFC 2308, 3).
 *
 *     dns_zone.c    delegations, aliases, records and denials
 *     dns_places.c  which entries a name has: from keys, by tags, or from what the node knows of its cluster
 *
 * A name exists if anything below it does, since a resolver may deny all that is below an NXDOMAIN (RFC 8020). */
#ifndef LOCKSTEP_DNS_DNS_ZONE_H
#define LOCKSTEP_DNS_DNS_ZONE_H

#include "front/dns/dns_entries.h"
#include "front/dns/dns_message.h"

enum { DNS_ZONES_MAX = FRONT_SUBJECTS_MAX, DNS_ALIASES_MAX = 8, DNS_SERVERS_MAX = 8 };

struct dns_zones {
    struct dns_name list[DNS_ZONES_MAX]; /* the first has the names of nodes and leaders */
    uint32_t count;
    uint32_t negative_ttl;
};

/* The nearest zone that the name is in; NULL: none. */
const struct dns_name *dns_zone_of(const struct dns_zones *zones, const struct dns_name *name);

struct dns_delegation {
    struct dns_name zone;
    struct ip_address servers[DNS_SERVERS_MAX];
    uint32_t count;
};

/* The work on one question. */
struct dns_search {
    const struct dns_zones *zones;
    struct dns_keys keys;
    uint32_t serial;
    uint32_t turn; /* any number; it chooses among the targets of an alias */
    bool recursion_desired;

    struct dns_entries entries;
    struct dns_draft draft;
    bool fleeting;                    /* the draft depends on more than the question and the keys */
    struct dns_delegation delegation; /* if it has servers, they are to be asked, and the draft is void */
};

/* Fills the draft, which the caller then owns. The name is in one of the zones. NULL, or the reason for SERVFAIL. */
const char *dns_search_run(struct dns_search *search, const struct dns_question *question);

/* ---- dns_places.c ---- */

/* Sets search->entries to those of a name in that zone. */
void dns_find_entries(struct dns_search *search, const struct dns_name *zone, const struct dns_name *name);
/* Sets them to one for each node that is up, and that answers for the zone unless this is NULL. */
void dns_find_nodes(struct dns_search *search, const struct dns_name *zone);
/* The name under which a zone has any address, such as 0a000001.addr.lockstep. */
struct dns_name dns_name_of_address(const struct dns_name *zone, const struct ip_address *address);

#endif
