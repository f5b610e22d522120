/* lockstep backup save. */
#ifndef LOCKSTEP_CLI_BACKUP_BACKUP_SAVE_H
#define LOCKSTEP_CLI_BACKUP_BACKUP_SAVE_H

#include "tools/backup/series.h"
#include "tools/common/remote.h"

struct saving;

struct backup_wish {
    struct remote remote; /* for its options */
    bool follow, allows_partial;
    int64_t hold_ns;
    uint32_t json;
    struct backup_paths paths;
    struct secret secret;
    struct backup_form form;
    int64_t new_file_ns, keep_ns; /* in a series; 0: never, and for ever */
    /* NULL for a backup. Else the archive is only a tool's own copy, and this is called after each save to it. */
    void (*on_copied)(const struct saving *saving);
};

/* `series` is NULL if the paths are files. */
void backup_save(const struct backup_wish *wish, struct series *series);

#endif
