/* What a real node needs to hold more data than it has memory: a figure for its disk, and a way to halt. */
#ifndef LOCKSTEP_HOST_REAL_HOST_CACHE_H
#define LOCKSTEP_HOST_REAL_HOST_CACHE_H

#include "host/real/host.h"

/* Fills in `node_options.cache`, once the disks are open. */
void host_cache_begin(struct real_host *host);
/* Between two turns: follows what other programs take of the disk, or give back. */
void host_cache_follow_disk(struct real_host *host);

#endif
