/* Routing: which group owns a key, and does this node serve that group to a caller?
 *
 * Keys under the prefix of a group belong to it, and all others to the shard of their slot, or to `default` if there
 * are no shards. The table is the node's own copy of the directory, which may be behind. That is safe, because
 * groups refuse keys that are no longer their own (service/kv/shard/).
 *
 * A node that leaves a group to which it cannot forward goes on serving it to the callers that it had, and to no new
 * ones. Otherwise a node that clients keep finding could never go. Callers' numbers ascend, so one number divides the
 * old ones from the new. */
#ifndef LOCKSTEP_ACCESS_ROUTE_H
#define LOCKSTEP_ACCESS_ROUTE_H

#include "contract/command.h"
#include "service/directory/directory_shards.h"

struct access;
struct caller;

static inline uint32_t route_group_of_key(const struct directory *directory, struct span key)
{
    const struct directory_group *owner = directory_owner(directory, key);
    if (owner != NULL)
        return owner->number;
    return directory_range_owner(directory, key);
}

/* The group of an encoded command's keys. `*group` stays as it is if there are none. False: they belong to several
 * groups, and `*group` is that of the first. */
bool route_group_of_command(const struct directory *directory, struct span command, uint32_t *group);

enum route_reach {
    ROUTE_HERE,
    ROUTE_DROPPED,   /* the directory no longer has the group */
    ROUTE_NOT_ASKED, /* this is a gateway, and it cannot compare the answers of that group */
    ROUTE_ELSEWHERE, /* only other nodes serve it */
    ROUTE_BROKEN,    /* this node should have a member of it, but could not make one */
};
/* `default` is always ROUTE_HERE. */
enum route_reach route_reach(const struct access *access, const struct caller *caller, uint32_t group);

/* Do all nodes serve that group to their clients, with or without a copy of it? */
bool route_forwards(const struct access *access, uint32_t group);

/* For what people are told. To decide anything else, ask node_can (node/capabilities.h). */
bool route_is_gateway(const struct access *access);
/* By the newest roster. */
bool route_is_member(const struct access *access, uint32_t group, uint32_t node);
/* Is that node a member of the group, or a replica that follows it? */
bool route_has_copy(const struct access *access, const struct directory_group *group, uint32_t node);

/* ---- groups that this node leaves ---- */

struct leaving {
    bool known;
    uint64_t changes; /* node_roster_changes, when that was found out */
    uint32_t count, capacity;
    struct departure {
        uint32_t group;
        uint64_t last_caller_id; /* of those that it still serves */
    } * groups;
};

bool route_rosters_changed(const struct access *access);
void route_follow_rosters(struct access *access);
/* NULL: the node does not leave that group. */
const struct departure *route_departure(const struct access *access, uint32_t group);
/* Did the caller come when the node was already leaving that group? */
bool route_came_late(const struct access *access, const struct caller *caller, uint32_t group);

#endif
