/* What `lockstep recover` says of the transactions that it could not keep whole (node/backup/partial.h). */
#ifndef LOCKSTEP_CLI_BACKUP_PARTIAL_REPORT_H
#define LOCKSTEP_CLI_BACKUP_PARTIAL_REPORT_H

#include "node/backup/revival.h"

/* Call it when the commits of all groups have been noted. */
void partial_report(struct histories *histories, struct directory *directory);

#endif
