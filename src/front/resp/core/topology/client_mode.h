/* Whether a port tells its clients that they have reached a Redis Cluster. Programs ask this in different ways, and no
 * one set of replies suits them all. */
#ifndef LOCKSTEP_FRONT_CLUSTER_CLIENT_MODE_H
#define LOCKSTEP_FRONT_CLUSTER_CLIENT_MODE_H

enum client_mode {
    CLIENT_MODE_STANDALONE, /* a single server by all replies */
    CLIENT_MODE_CLUSTER,    /* a cluster by all replies */
    CLIENT_MODE_BOTH,       /* standalone by redis_mode and CLUSTER NODES, a cluster by all other replies */
};
/* In the order of the enum. */
#define CLIENT_MODE_WORDS "standalone|cluster|both"

#endif
