/* What etcd's services Cluster and Maintenance tell of a lockstep cluster, and what they leave to its own commands. */
#ifndef LOCKSTEP_ETCD_ETCD_CLUSTER_H
#define LOCKSTEP_ETCD_ETCD_CLUSTER_H

#include "front/etcd/etcd_call.h"

/* Clients choose features by it. kubeadm takes none below this one. Kubernetes tries RangeStream with any version. */
#define ETCD_VERSION "3.5.24"
#define ETCD_CLUSTER_VERSION "3.5.0"

#endif
