/* A new cluster from the file of `etcdctl snapshot save` (proto/etcd_snapshot.h). */
#ifndef LOCKSTEP_CLI_BACKUP_SNAPSHOT_RESTORE_H
#define LOCKSTEP_CLI_BACKUP_SNAPSHOT_RESTORE_H

#include "tools/rebuild/cluster/new_cluster.h"

/* False, and nothing was done: that is no such file. One of etcd itself ends the process. */
bool snapshot_restore(const char *path, const struct new_cluster_wish *wish, bool names_time);

#endif
