/* Domain names and addresses as values. A name is in wire format and in lower case, so equal names have equal bytes. */
#ifndef LOCKSTEP_DNS_DNS_NAME_H
#define LOCKSTEP_DNS_DNS_NAME_H

#include "access/front_kind.h"

enum { DNS_NAME_SIZE_MAX = 255, DNS_LABEL_SIZE_MAX = 63 };

struct dns_name {
    uint8_t size; /* the root has 1; 0: there is no name */
    uint8_t bytes[DNS_NAME_SIZE_MAX];
};

/* From a valid name in wire format, without compression. */
struct dns_name dns_name_of_wire(struct span wire);
/* Would that give this name? It copies nothing. */
bool dns_name_is_wire(const struct dns_name *name, struct span wire);
/* From labels of letters, digits, - and _ with dots between them, and perhaps one at the end. False: it is not that. */
bool dns_name_read(struct span text, struct dns_name *out);
/* Puts a label in front. False, and nothing changes, if the label or the name would be too long, or the label empty. */
bool dns_name_prepend(struct dns_name *name, struct span label);

/* By how many labels the name is below the zone: 0 for the zone itself, and -1 if it is outside. */
int dns_name_depth(const struct dns_name *name, const struct dns_name *zone);
/* The name without its first `count` labels. It has that many. */
struct dns_name dns_name_above(const struct dns_name *name, int count);
/* The label at that place, from 0 at the left. It points into the name. */
struct span dns_name_label(const struct dns_name *name, int place);

static inline bool dns_name_equal(const struct dns_name *one, const struct dns_name *other)
{
    return one->size == other->size && memcmp(one->bytes, other->bytes, one->size) == 0;
}

/* An IPv4 or IPv6 address, without a port. False: the text is neither. */
bool dns_address_read(struct span text, struct ip_address *out);

#endif
