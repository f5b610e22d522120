/* Which state each group of a new cluster gets, when the states are not those of one instant. It asks
 * node/backup/ownership.h who owns which keys, and tells the operator what is old or lost. */
#ifndef LOCKSTEP_CLI_BACKUP_SETTLEMENT_H
#define LOCKSTEP_CLI_BACKUP_SETTLEMENT_H

#include "tools/rebuild/cluster/new_cluster.h"

struct settlement;

/* Reads the states of all groups of `former`, notes their commits, and gives the new directory its shards. The
 * arguments are borrowed. The commits of `first` have been noted. */
struct settlement *settlement_make(struct refounding *refounding, const struct directory *former, struct revival *first,
                                   const struct group_source *source);
/* For a group of the new directory, as group_source.state_of. It may be `first`. */
struct revival *settlement_state(const struct settlement *settlement, uint32_t group);
void settlement_free(struct settlement *settlement);

#endif
