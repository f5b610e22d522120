/* The journal of a member of calls as the file `calls` of its directory, which is locked while it is open. */
#ifndef LOCKSTEP_HOST_REAL_GROUP_JOURNAL_FILE_H
#define LOCKSTEP_HOST_REAL_GROUP_JOURNAL_FILE_H

#include "lib/group/journal.h"

struct station_host;

extern const struct journal_door journal_files;

/* In the child of a fork: closes this process's copies of the host's files, so that only the parent has their locks. */
void journal_files_abandon(struct station_host *host);

#endif
