/* A directory in TMPDIR into which objects are fetched. Another process removes it when this one and its rclone have
 * let go of it, so it does not outlast them even if they are killed. */
#ifndef LOCKSTEP_CLI_BACKUP_STORE_LANDING_H
#define LOCKSTEP_CLI_BACKUP_STORE_LANDING_H

#include <limits.h>
#include <stdint.h>
#include <sys/types.h>

struct landing {
    char path[PATH_MAX]; /* absolute */
    int hold;
    pid_t remover;
};

void landing_begin(struct landing *out);
void landing_end(struct landing *landing);
/* Calls `visit` for each file in the folders of such a directory, with its name from there: "FOLDER/FILE". */
void landing_each(const char *path, void (*visit)(void *context, const char *name, uint64_t size), void *context);

#endif
