/* What etcd's services Cluster and Maintenance tell of a lockstep cluster, and what they leave to its own commands. */
#ifndef LOCKSTEP_ETCD_ETCD_CLUSTER_H
#define LOCKSTEP_ETCD_ETCD_CLUSTER_H

#include "front/etcd/etcd_call.h"

/* Clients choose features by it. Kubernetes asks for the progress of watches from this version on. */
#define ETCD_VERSION "3.5.13"
#define ETCD_CLUSTER_VERSION "3.5.0"

#endif
