/* Checkpoints of programs (include/lockstep_checkpoint.h), opened on other files than real ones. */
#ifndef LOCKSTEP_HOST_REAL_CHECKPOINTS_CHECKPOINTS_H
#define LOCKSTEP_HOST_REAL_CHECKPOINTS_CHECKPOINTS_H

#include "lib/checkpoints/rank_files.h"
#include "lockstep_checkpoint.h"

struct checkpoints_disk {
    const struct rank_files *files;
    void *directory;
    uint32_t block_bytes;
};

/* As lockstep_checkpoints_open. Unless `disk` is NULL, options.directory is only a name. */
int checkpoints_open_on(const struct checkpoints_disk *disk, const char *name,
                        const struct lockstep_checkpoints_options *options, struct lockstep_checkpoints **checkpoints,
                        char *why, size_t why_size);

#endif
