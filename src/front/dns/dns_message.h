/* The messages of DNS (RFC 1035, 4), with EDNS (RFC 6891) and extended errors (RFC 8914). ldns reads and writes them.
 *
 * A *draft* collects records, and is encoded once as a *response* to a question. Many queries can then be answered from
 * that response: each gets a copy with its own id, spelling and EDNS, cut to its transport. */
#ifndef LOCKSTEP_DNS_DNS_MESSAGE_H
#define LOCKSTEP_DNS_DNS_MESSAGE_H

#include <stdbool.h> /* before ldns, which would define its own */

#include <ldns/ldns.h>

#include "front/dns/dns_name.h"

enum {
    DNS_QUERY_SIZE_MAX = 4096,
    DNS_QUERY_RECORDS_MAX = 4,    /* beside the question */
    DNS_DATAGRAM_SIZE_MAX = 1232, /* that this node asks for, which no usual path fragments */
    DNS_OFFERED_SIZE_MAX = 8192,  /* of a datagram to a client that asks for more */
    DNS_RESPONSE_SIZE_MAX = 65000,
    DNS_SIZE_SIZE = 2, /* of the size that stands in front of a message over TCP */
    DNS_RCODE_BADVERS = 16,
    DNS_TTL_MAX = 86400,
};

struct dns_question {
    struct dns_name name;
    uint16_t type;
};

struct dns_query {
    uint16_t id, class;
    uint8_t opcode;
    uint8_t fault; /* the code with which it must be refused, or 0 */
    bool recursion_desired, checking_disabled, edns, dnssec_ok;
    bool ignores_truncated;              /* it throws addresses away that come with TC, and does not turn to TCP */
    uint16_t datagram_size;              /* of the largest datagram that the client is sent */
    struct dns_question question;        /* its name is empty if it could not be read */
    uint8_t spelling[DNS_NAME_SIZE_MAX]; /* of that name, as it was asked */
};

/* False: the bytes get no response at all, since they have no header or are a response. */
bool dns_query_read(struct span bytes, struct dns_query *out);
/* Appends a query that asks for recursion. False: there is no memory. */
bool dns_query_write(const struct dns_question *question, uint16_t id, struct buffer *out);

/* ---- drafts ---- */

struct dns_draft {
    ldns_pkt *packet;
    ldns_rbtree_t added; /* finds the records of dns_draft_add in the packet */
    bool failed;         /* memory was lacking at some point */
    bool oversized;      /* a record was left out, since no response can hold it */
    const char *reason;  /* a literal for people, or NULL */
};

struct dns_draft dns_draft_begin(const struct dns_question *question);
void dns_draft_free(struct dns_draft *draft);
/* Adds a record with that data in wire format, unless the section has it. */
void dns_draft_add(struct dns_draft *draft, ldns_pkt_section section, const struct dns_name *owner, ldns_rr_type type,
                   uint32_t ttl, struct span data);
/* Adds an A or AAAA record. */
void dns_draft_add_address(struct dns_draft *draft, ldns_pkt_section section, const struct dns_name *owner,
                           uint32_t ttl, const struct ip_address *address);
/* Adds a copy of a record, with another TTL. */
void dns_draft_add_copy(struct dns_draft *draft, ldns_pkt_section section, const ldns_rr *record, uint32_t ttl);

/* ---- responses ---- */

struct dns_response {
    const char *reason;
    uint32_t size;
    uint32_t needed_size; /* without the additional records, unless they are the glue of a referral */
    uint32_t rotations;   /* so far */
    struct {
        uint32_t at, end, count; /* `at` is behind the owner of the first */
    } set; /* the answer's last records, if they are addresses or services, which take turns in being first */
    uint8_t bytes[];
};

/* Encodes the draft, and frees it. The caller frees the result. NULL: `why` says what is wrong. */
struct dns_response *dns_response_make(struct heap *heap, struct dns_draft *draft, const char **why);

/* These append the message for one query. False: there is no memory. All TTLs are lowered by `age_s`. */
bool dns_response_write(struct dns_response *response, uint32_t age_s, const struct dns_query *query, bool datagram,
                        struct buffer *out);
/* A message without records. The reason may be NULL. */
bool dns_failure_write(const struct dns_query *query, unsigned code, const char *reason, struct buffer *out);
/* A message without records that sends the client to TCP. */
bool dns_truncation_write(const struct dns_query *query, struct buffer *out);

#endif
