/* Moves a running etcd into the name service.
 *
 * A watch on all keys begins at the source's present revision. The keys are then read in pages, each at the newest
 * revision, so that a compaction cannot spoil a long copy. The watch's changes are repeated between the pages. A change
 * may be older than a page that it overwrites, but then the later changes of that key follow it. So once the watch has
 * passed the last page's revision, the cluster holds exactly what the source held at the watch's revision.
 *
 * Keys are loaded without their leases, so nothing expires in the cluster meanwhile. The leases move at the switch. */
#ifndef LOCKSTEP_CLI_MOVING_ETCD_ETCD_IMPORT_H
#define LOCKSTEP_CLI_MOVING_ETCD_ETCD_IMPORT_H

#include "tools/moving/source.h"

/* The cluster's etcd ports are the addresses of this process (admin/addresses.h). */
void etcd_import(const struct source *source, bool replace);

#endif
