/* lockstep backup check, and lockstep backup repair. Both return the exit status. */
#ifndef LOCKSTEP_CLI_BACKUP_BACKUP_CHECK_H
#define LOCKSTEP_CLI_BACKUP_BACKUP_CHECK_H

#include "tools/backup/backup_save.h"

int backup_check(const struct backup_wish *wish, const struct backup_paths *paths);
int backup_repair(const struct backup_wish *wish, const struct backup_paths *paths);

/* Does one of them for every file of a series, also behind one for which it fails. */
int backup_each(const struct backup_wish *wish, const struct series *series,
                int (*verb)(const struct backup_wish *wish, const struct backup_paths *paths));

#endif
