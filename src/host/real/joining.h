/* What a node that joins is told by its cluster, in place of the options that the founders have. It keeps that in the
 * file `joined` of its directory, so it asks once. */
#ifndef LOCKSTEP_HOST_REAL_JOINING_H
#define LOCKSTEP_HOST_REAL_JOINING_H

#include "node/roster.h"
#include "service/directory/directory.h"

enum { JOINING_TEXT_SIZE = 256 };

struct join_wish {
    const char *contact; /* a port for clients */
    const char *address; /* of this node's port for nodes; its host may be 0.0.0.0 or :: */
    const char *keys;    /* the directory for its secret, if it needs one */
    uint32_t node;       /* 0: the next free number */
    uint64_t cluster;    /* that its data is of; 0: it has none */
    bool replica;
    const char *site, *groups; /* of a replica; may be NULL */
    /* Is told after each attempt that is to be repeated why it has failed. */
    void (*waits)(void *context, const char *reason);
    void *context;
};

struct joining {
    uint32_t node, k;
    uint64_t tag; /* node_options.cluster */
    bool signatures;
    char name[JOINING_TEXT_SIZE], protocol[JOINING_TEXT_SIZE];
    uint32_t member_count, gateway_count;
    struct seat members[ROSTER_MEMBERS_MAX];     /* of that time, ascending */
    struct seat gateways[DIRECTORY_CLIENTS_MAX]; /* of their --gateways */
};

/* Has the node admitted, however long that takes. Asked again after a crash, it finds the same seat. 0, or a negative
 * error with a sentence: ERROR_PERMISSION if the cluster has refused it. */
typedef int join_asker(const struct join_wish *wish, struct joining *out, char *why, size_t why_size);

#endif
