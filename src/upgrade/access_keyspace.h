/* What a node leaves undone while a group with a prefix may have a member of release 1.0. */
#ifndef LOCKSTEP_UPGRADE_ACCESS_KEYSPACE_H
#define LOCKSTEP_UPGRADE_ACCESS_KEYSPACE_H

#include "access/access.h"
#include "access/known_group.h"
#include "contract/level.h"

/* Then a home cannot be told the first key of a token's commands. */
static inline bool upgrade_keeps_groups_apart(struct access *access)
{
    return !known_group_has_level(access, 0, LEVEL_ONE_KEYSPACE);
}

/* Without shards, such a member does not notice the restart of a node that forwards to it, and would keep that node's
 * blocked clients. */
static inline bool upgrade_forbids_forwarding(const struct node *node)
{
    return !directory_is_sharded(node_directory(node)) && node_levels(node).agreed < LEVEL_ONE_KEYSPACE;
}

#endif
