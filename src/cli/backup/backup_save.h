/* lockstep backup save. */
#ifndef LOCKSTEP_CLI_BACKUP_BACKUP_SAVE_H
#define LOCKSTEP_CLI_BACKUP_BACKUP_SAVE_H

#include "cli/moving/remote.h"

struct backup_wish {
    struct remote remote; /* for its options */
    bool follow;
    int64_t hold_ns;
    uint32_t json;
};

void backup_save(const struct backup_wish *wish, const char *path);

#endif
