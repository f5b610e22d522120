/* The node's own copy of the names: how old it is, and whether the keys of DNS have changed.
 *
 * A linearizable read that began at time t sees all that was written before t. A copy that has reached the revision of
 * that read is therefore no older than t. The front makes such a read every few seconds, and no query waits for it.
 *
 * Its answer also tells how long the history is. Where no etcd front looks after that, this one compacts it. */
#ifndef LOCKSTEP_DNS_DNS_COPY_H
#define LOCKSTEP_DNS_DNS_COPY_H

#include "access/names_compactor.h"
#include "access/service_group.h"

struct dns_copy {
    struct access *access;
    struct service_group group;
    struct names_compactor history;
    const int64_t *cluster_history; /* front_setup.etcd_history; set it after dns_copy_init */
    int64_t age_ns_max;

    uint32_t number;          /* of the group that the rest is about */
    uint64_t index;           /* of the copy, when it was last looked at */
    int64_t revision;         /* likewise; 0: it has not been read */
    uint64_t changes;         /* rises whenever a key of DNS may have changed, */
    int64_t changed_revision; /* and this was the revision then */

    bool asking;
    int64_t asked_ns, ask_ns; /* when the last read began, and when the next is due */
    struct dns_sighting {
        int64_t revision; /* 0: there is none */
        int64_t at_ns;
    } heard, reached; /* a read that the copy has yet to reach, and the last that it has */
};

/* The struct must stay in place. `protocol` is as for service_group_init. */
void dns_copy_init(struct dns_copy *copy, struct access *access, const char *protocol, int64_t age_ns_max);
/* After access_turn. It may hand something in. */
void dns_copy_turn(struct dns_copy *copy);
int64_t dns_copy_next_ns(const struct dns_copy *copy);
/* Brings `changes` up to date. NULL if queries may be answered from the copy now, and else why not. */
const char *dns_copy_fault(struct dns_copy *copy, int64_t now_ns);

#endif
