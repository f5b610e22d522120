/* The directories of simulated processes (lib/group/journal.h). A crash keeps them. A write in the background takes
 * time, and a crash during it leaves all of it, nothing, or a torn frame. */
#ifndef LOCKSTEP_HOST_STATIONS_DISKS_H
#define LOCKSTEP_HOST_STATIONS_DISKS_H

#include "lib/group/journal.h"

/* Of one process. The context of its station's door points to this. */
struct disks {
    struct heap *heap;
    struct directory *first;
    const int64_t *now_ns;
    uint64_t seed;
};

extern const struct journal_door disks_door;

/* Empties the directory of that name, which is not open. */
void disks_wipe(struct disks *disks, const char *name);

/* When the next write in the background ends; INT64_MAX: none is under way. */
int64_t disks_next_ns(const struct disks *disks);

#endif
