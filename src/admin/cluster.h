/* Reads a node's status, and finds the other nodes from it. All calls block, and all have a timeout. */
#ifndef LOCKSTEP_ADMIN_CLUSTER_H
#define LOCKSTEP_ADMIN_CLUSTER_H

#include <jansson.h>

#include "admin/cluster_link.h"

/* Reads LOCKSTEP STATUS into an object that the caller frees. All its numbers are reals. */
enum cluster_outcome cluster_status(struct cluster_link *link, json_t **out);
/* The same for the node at "host:port", with this process's login and a connection of its own. */
enum cluster_outcome cluster_status_at(const char *address, int timeout_ms, json_t **out, char why[CLUSTER_WHY_SIZE]);

/* cluster_status, or a function that adds to its object. It is called on several threads at once. */
typedef enum cluster_outcome cluster_reader(struct cluster_link *link, json_t **out);

/* The node runs, but has turned this client away. */
static inline bool cluster_refuses(enum cluster_outcome outcome)
{
    return outcome == CLUSTER_DENIED || outcome == CLUSTER_REFUSED;
}

/* Reads the nodes at `addresses` (addresses.h) and all nodes that they name, up to CLUSTER_NODES_MAX. `out` becomes an
 * array in the order of their ids, and each object gets its "address". For a node that could not be read it has only
 * "node", "address", "gateway", the reason in "silent", "refuses" if it has turned this client away, and "portless" if
 * it is connected to a node that was read but has no port for clients. If nodes of several clusters answer, the array
 * describes the cluster with the most answers. Each node of another cluster is then a silent node that has its object
 * in "foreign". If no node answers, `out` is NULL, and the outcome and `why` are those of one of the addresses. */
enum cluster_outcome cluster_survey(struct cluster_login login, const char *addresses, cluster_reader *read,
                                    json_t **out, char why[CLUSTER_WHY_SIZE]);

#endif
