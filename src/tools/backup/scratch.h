/* Where a tool keeps the cold values of the states that it executes (node/backup/revival.h).
 *
 * Its files have no names, so they go with the process however that ends. None is made while the data fits into the
 * memory. A failure says why, and ends the process. */
#ifndef LOCKSTEP_TOOLS_BACKUP_SCRATCH_H
#define LOCKSTEP_TOOLS_BACKUP_SCRATCH_H

#include "node/node.h"

/* The path is borrowed. Without one it is $TMPDIR, or else /var/tmp, since /tmp is often in memory. */
void scratch_set_directory(const char *path);
struct disk *scratch_disk(void);

/* For a state that is about to be loaded: a share of the memory that the process has left. */
struct node_cache scratch_cache(void);

#endif
