/* DNS messages as a server reads and writes them: RFC 1035, with EDNS (RFC 6891) and its extended errors (RFC 8914).
 *
 * A name is kept as it is on the wire: labels, each behind its length, and then a zero. */
#ifndef LOCKSTEP_DNS_DNS_MESSAGE_H
#define LOCKSTEP_DNS_DNS_MESSAGE_H

#include "base/buffer.h"
#include "base/bytes.h"

enum {
    DNS_LABEL_SIZE_MAX = 63,
    DNS_NAME_SIZE_MAX = 255,
    DNS_ZONE_TEXT_SIZE_MAX = 128, /* so that a zone leaves room for any label in front of it */
    DNS_TEXT_SIZE_MAX = 64000,    /* of a TXT record's strings together: with any name, it fits a message over TCP */
    DNS_REASON_SIZE_MAX = 200,    /* with any name, it fits the smallest datagram */
};

enum dns_type { DNS_SOA = 6, DNS_TXT = 16, DNS_OPT = 41, DNS_IXFR = 251, DNS_AXFR = 252, DNS_ANY = 255 };
enum { DNS_CLASS_IN = 1 };

enum dns_code {
    DNS_NOERROR = 0,
    DNS_FORMERR = 1,
    DNS_SERVFAIL = 2,
    DNS_NXDOMAIN = 3,
    DNS_NOTIMP = 4,
    DNS_REFUSED = 5,
    DNS_BADVERS = 16,
};

struct dns_name {
    uint8_t size; /* with the last zero; 0: there is no name */
    uint8_t bytes[DNS_NAME_SIZE_MAX];
};

struct dns_query {
    uint16_t id, flags;
    enum dns_code fault;  /* what is wrong with the message, and so the code of its response; else DNS_NOERROR */
    struct dns_name name; /* in the case in which it was sent */
    uint16_t type, class;
    bool edns;
    uint16_t edns_flags, datagram_size; /* that the sender can receive */
};

/* Takes any bytes. False: they get no response, since they are shorter than a header or are themselves a response. */
bool dns_query_read(struct span bytes, struct dns_query *out);

/* Reads a name such as "example.org", with or without the last dot. False: it is none, or is too long for a zone. */
bool dns_zone_read(const char *text, struct dns_name *out);
/* How many labels of the name stand in front of the zone, whatever their case; -1: the name is not in the zone. */
int dns_depth_in(const struct dns_name *name, const struct dns_name *zone);
/* Writes the first label in lower case, and returns its size. */
size_t dns_first_label(const struct dns_name *name, uint8_t out[DNS_LABEL_SIZE_MAX]);

struct dns_response {
    enum dns_code code;
    /* The record that answers the question, or 0. A NOERROR or NXDOMAIN without one carries the zone's SOA as its
     * authority (RFC 2308). */
    enum dns_type answer;
    struct span text;   /* of a TXT record; at most DNS_TEXT_SIZE_MAX bytes */
    const char *reason; /* for people, if the query has EDNS; may be NULL */
};

/* Appends the response. For NOERROR and NXDOMAIN the query's name is in the zone. An answer that does not fit a
 * datagram is left out, and the bit TC tells the client to ask over TCP. False, with nothing appended: the heap is
 * full. */
bool dns_response_write(const struct dns_query *query, const struct dns_name *zone, const struct dns_response *response,
                        bool datagram, struct buffer *out);

/* Numbers on the wire have their highest byte first. */
static inline uint16_t dns_load_u16(const uint8_t *from)
{
    return (uint16_t)(from[0] << 8 | from[1]);
}

static inline void dns_store_u16(uint8_t *to, size_t value)
{
    to[0] = (uint8_t)(value >> 8);
    to[1] = (uint8_t)value;
}

#endif
