/* The rules of the node's part `backup` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_BACKUP_BACKUP_RULES_H
#define LOCKSTEP_NODE_BACKUP_BACKUP_RULES_H

#include "contract/rules.h"

/* A new cluster inherits parts, letters and fences. */
#define SAFEGUARD_FORMER_TRANSACTIONS "restore:transactions-kept"
/* A new cluster inherits the numbers of calls between groups. */
#define SAFEGUARD_FORMER_CALLS "restore:calls-kept"
/* A recovery leaves half of a transaction unnamed. */
#define SAFEGUARD_RECOVERY_HISTORY "restore:history-ignored"
/* A group goes on executing behind its marker. */
#define MARKER_NOTHING_HELD "backup:nothing-held"
/* A round ends before every group has its marker. */
#define MARKER_NOBODY_AWAITED "backup:nobody-awaited"
/* A round can be whole in a shard that it has not waited for. */
#define MARKER_ABSENT_SHARD_COUNTS "backup:absent-shard-counts"
/* A round is a point although a shard has given away slots that the round's directory still lists for it. */
#define MARKER_SLOTS_UNCHECKED "backup:slots-not-covered"
/* A standby replaces a checkpoint although its disk has no later point. */
#define STANDBY_POINT_NOT_KEPT "standby:point-not-kept"
/* A standby waits for a later point, but does not copy the last one if none comes. */
#define STANDBY_POINT_NOT_COPIED "standby:point-not-copied"
/* A replica that shares the shards with its site looks only at its own groups for a later point. */
#define STANDBY_SITE_IGNORED "standby:site-ignored"

#define BACKUP_RULES                                                                                                   \
    SAFEGUARD_FORMER_TRANSACTIONS, SAFEGUARD_FORMER_CALLS, SAFEGUARD_RECOVERY_HISTORY, MARKER_NOTHING_HELD,            \
        MARKER_NOBODY_AWAITED, MARKER_ABSENT_SHARD_COUNTS, MARKER_SLOTS_UNCHECKED, STANDBY_POINT_NOT_KEPT,             \
        STANDBY_POINT_NOT_COPIED, STANDBY_SITE_IGNORED

#endif
