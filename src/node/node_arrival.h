/* How a node has come to its cluster (identity/node_arrive.c). */
#ifndef LOCKSTEP_NODE_NODE_ARRIVAL_H
#define LOCKSTEP_NODE_NODE_ARRIVAL_H

struct node;

enum node_arrival {
    ARRIVAL_PENDING, /* its directory is empty, and it is still asking the others */
    ARRIVAL_FOUNDED, /* it began the cluster with them, and has lost nothing since */
    ARRIVAL_LATER,   /* it found a cluster that existed already */
};
enum node_arrival node_arrival(const struct node *node);

#endif
