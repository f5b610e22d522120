/* Which rights a request of etcd's API needs. A request that is not known here needs all of them. */
#ifndef LOCKSTEP_ETCD_AUTH_NEEDS_H
#define LOCKSTEP_ETCD_AUTH_NEEDS_H

#include "access/range_rights.h"
#include "front/etcd/etcd_call.h"

enum { NEEDS_LEASES_MAX = NAMES_TXN_OPS_MAX };

struct needs {
    struct span denied; /* the key, or the beginning of the range, on which a right is lacking; may be empty */
    /* The leases on whose keys the request needs a right too, which only the group can tell. */
    uint32_t lease_count; /* above NEEDS_LEASES_MAX: there are too many */
    int64_t leases[NEEDS_LEASES_MAX];
};

/* May the user make this request, as far as the keys that it names are concerned? */
bool needs_are_met(const struct known_user *user, const ProtobufCMessage *request, struct heap *heap,
                   struct needs *needs);
/* The right that such a request needs on the keys of its leases. */
enum range_use needs_of_lease_keys(const ProtobufCMessageDescriptor *request);

#endif
