/* Dynamic replication (Rabinovich, Rabinovich, Rajaraman and Aggarwal, "A dynamic object replication and migration
 * protocol for an Internet hosting service", ICDCS 1999).
 *
 * Members stand in a line, and any of them can host a copy of an object. The first one also keeps the directory, which
 * lists the hosts. SET creates an object there, and it never changes. A member that has no copy passes a GET through
 * the directory to the nearest host. A host counts the requests by the member at which they arrived, and after each
 * period:
 *
 *   drops        its copy, if the total is below `drop`;
 *   migrates     it to a member that has sent more than 60 % of the total; or else
 *   replicates   it at the member that has sent most, if the total is above `replicate` and that share above a sixth.
 *
 * A new copy is listed after it has been stored. A host drops a copy only after the directory has taken it off the
 * list, which the directory refuses for the last one. So two hosts cannot each drop theirs because the other has one.
 *
 * Invariants.
 *   DYN-1   an object always has a copy.
 *   DYN-2   the directory lists no host that lacks a copy.
 *   DYN-3   if `replicate` is at least six times `drop`, a new replica gets enough of a constant load to stay.
 *
 * Deviations. Hosts have no limits of load, so they always accept a copy. The directory is not replicated. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_DYNAMIC_DYNAMIC_REPLICATION_H
#define LOCKSTEP_PROTOCOL_REPLICA_DYNAMIC_DYNAMIC_REPLICATION_H

#include "lessons/replica/copies/copies.h"

extern const struct protocol dynamic_replication_protocol;

enum dynamic_ablation { DYNAMIC_LAST_COPY_UNCHECKED, DYNAMIC_DROPS_FIRST };

/* Between a host and the directory, `stamp` rises with each HAVE or DROP, and `weight` is the set of listed hosts. */
enum dynamic_message {
    DYNAMIC_CREATE,
    DYNAMIC_REFUSED,
    DYNAMIC_GET,     /* to the directory; `amount` counts the attempts */
    DYNAMIC_FORWARD, /* from there to a host */
    DYNAMIC_DATA,
    DYNAMIC_REPLICATE,
    DYNAMIC_MIGRATE,
    DYNAMIC_MOVED,
    DYNAMIC_HAVE,
    DYNAMIC_DROP,
    DYNAMIC_HOSTS,
    DYNAMIC_MESSAGES
};

enum dynamic_standing { DYNAMIC_ABSENT, DYNAMIC_UNLISTED, DYNAMIC_LISTED, DYNAMIC_DROPPING };

struct dynamic_object {
    /* At a host. */
    uint32_t counts[COPIES_MEMBERS_MAX]; /* of this period */
    uint64_t stamp;                      /* of the HAVE or DROP that is under way; 0: none was sent yet */
    uint8_t standing;
    uint8_t believed; /* the set of members that may have a copy */
    uint8_t source;   /* the set of the host that it migrates from */
    bool young;       /* it has come during this period */
    /* At the directory. */
    uint8_t listed, creator;
    uint64_t ticket; /* of the SET that has created it; 0: it does not exist */
    uint64_t stamps[COPIES_MEMBERS_MAX];
};

struct dynamic_settings {
    int64_t drop, replicate, period_ms;
};

struct dynamic_replication {
    struct copies copies;
    struct dynamic_settings settings;
    struct dynamic_object objects[COPIES_KEYS_MAX]; /* by the key's place in `keys` */
    uint64_t stamps;
    int64_t ticks; /* of this period */
};

#endif
