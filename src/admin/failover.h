/* A link to any node of a cluster. It asks one node until its caller moves on to the next, and follows MOVED. What is
 * worth another attempt, for how long, and what the user is told meanwhile is for the caller to decide. */
#ifndef LOCKSTEP_ADMIN_FAILOVER_H
#define LOCKSTEP_ADMIN_FAILOVER_H

#include "admin/cluster_link.h"

struct failover {
    struct cluster_link link; /* of the last attempt; the caller closes it at the end */
    char addresses[CLUSTER_NODES_MAX][CLUSTER_ADDRESS_SIZE];
    uint32_t count;
    uint32_t turn, place; /* of the address whose turn it is, and of the one to ask, which a MOVED may have named */
};

/* The lists are as in addresses.h, and the first has at least one address. One that is known is not added again. */
void failover_init(struct failover *nodes, struct cluster_login login, const char *list);
void failover_add(struct failover *nodes, const char *list);

/* Both make one attempt, with the results of cluster_open and cluster_ask_sized. */
enum cluster_outcome failover_open(struct failover *nodes);
enum cluster_outcome failover_ask(struct failover *nodes, const char *const *words, const size_t *sizes,
                                  struct resp_value *out);
/* The next attempt goes to the next node. Until then the link still tells of the last one. */
void failover_move_on(struct failover *nodes);

#endif
