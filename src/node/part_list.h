/* The parts of a node (part.h). Each name is a folder of node/, which defines `const struct node_part NAME_part`.
 *
 * The order is that of all calls, and that of the sections in a checkpoint. So add a new part at the end. */
#ifndef LOCKSTEP_NODE_PART_LIST_H
#define LOCKSTEP_NODE_PART_LIST_H

/* clang-format off */
#define NODE_PARTS(PART) \
    PART(time)       /* the clocks of other nodes, and how far away they are */ \
    PART(level)      /* raises the cluster's feature level after an upgrade */ \
    PART(succession) /* changes the members of a group */ \
    PART(identity)   /* which cluster and which node this is; greetings; lost disks */ \
    PART(directory)  /* creates and drops groups while the node runs */ \
    PART(memory)     /* divides memory among the groups, and starts eviction */ \
    PART(companion)  /* the node's failure detector, and topics */ \
    PART(backup)     /* a consistent point over all groups; restore and recover */ \
    PART(speech)     /* services that answer later, push to clients and call other groups */ \
    PART(gateway)    /* serves gateways, and runs one */ \
    PART(referral)   /* which client machines have asked a sentinel */ \
    PART(presence)   /* which nodes are up, and which connections a large cluster keeps */ \
    PART(shard)      /* splits a shard in two */ \
    PART(remote)     /* asks the groups that the node does not host, and serves nodes that do so */ \
    PART(balance)    /* places shards and their leaders */ \
    PART(prefix)     /* makes shards forget the prefixes that no group has */ \
    PART(scrub)      /* reads the files back, and compares the members' states */ \
    PART(transfer)   /* moves slots from one shard to another */ \
    PART(repair)     /* revives a shard that has lost its majority */ \
    PART(cold)       /* keeps the values that services drop from memory */ \
    PART(fetch)      /* reads the cold values of many commands together */ \
    /* end of the list */
/* clang-format on */

struct node_part;

#endif
