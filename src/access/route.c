/* Routing (route.h). */
#include "access/route.h"

#include "access/caller.h"
#include "base/array.h"
#include "contract/level.h"
#include "node/node_shards.h"
#include "service/directory/directory_keys.h"
#include "upgrade/access_keyspace.h"

struct routing {
    const struct directory *directory;
    uint32_t group;
    bool has_key;
};

static bool is_of_other_group(void *context, struct span key)
{
    struct routing *routing = context;
    uint32_t group = route_group_of_key(routing->directory, key);
    if (!routing->has_key)
        *routing = (struct routing){routing->directory, group, true};
    return group != routing->group;
}

bool route_group_of_command(const struct directory *directory, struct span command, uint32_t *group)
{
    struct routing routing = {directory, *group, false};
    struct command opened;
    struct span key;
    bool spans = command_open(command, &opened) && command_find_key(&opened, is_of_other_group, &routing, &key);
    *group = routing.group;
    return !spans;
}

bool route_is_gateway(const struct access *access)
{
    struct node_group_status status;
    return node_group_status(access->node, 0, &status) && status.spec->served_by != NULL;
}

bool route_is_member(const struct access *access, uint32_t group, uint32_t node)
{
    struct roster roster;
    /* A cluster that is too large for a roster has members only. */
    return node_roster(access->node, group, &roster) ? roster_has(&roster, node, SEAT_MEMBER) : group == 0;
}

bool route_has_copy(const struct access *access, const struct directory_group *group, uint32_t node)
{
    const struct replica *replica = node_replica(access->node, node);
    return (replica != NULL && replica_copies(replica, group)) || route_is_member(access, group->number, node);
}

bool route_forwards(const struct access *access, uint32_t group)
{
    return node_reaches_remotely(access->node, group) && !upgrade_forbids_forwarding(access->node);
}

enum route_reach route_reach(const struct access *access, const struct caller *caller, uint32_t group)
{
    struct node *node = access->node;
    bool may_ask = node_directory(node)->sharded || !upgrade_forbids_forwarding(node);
    if (group == 0 || ((may_ask || node_hosts(node, group)) && node_reach_group(node, group) &&
                       !route_came_late(access, caller, group)))
        return ROUTE_HERE;
    if (directory_find_number(node_directory(access->node), group) == NULL)
        return ROUTE_DROPPED;
    if (route_is_gateway(access))
        return ROUTE_NOT_ASKED;
    return route_is_member(access, group, node_id(access->node)) ? ROUTE_BROKEN : ROUTE_ELSEWHERE;
}

const struct departure *route_departure(const struct access *access, uint32_t group)
{
    for (uint32_t i = 0; i < access->leaving.count; i++)
        if (access->leaving.groups[i].group == group)
            return &access->leaving.groups[i];
    return NULL;
}

bool route_came_late(const struct access *access, const struct caller *caller, uint32_t group)
{
    const struct departure *departure = route_departure(access, group);
    return departure != NULL && caller->id > departure->last_caller_id;
}

bool route_rosters_changed(const struct access *access)
{
    return !access->leaving.known || access->leaving.changes != node_roster_changes(access->node);
}

void route_follow_rosters(struct access *access)
{
    struct leaving now = {.changes = node_roster_changes(access->node), .known = true};
    uint32_t group;
    for (uint32_t place = 0; node_group_number(access->node, place, &group); place++) {
        if (!node_leaves_group(access->node, group) || node_reaches_remotely(access->node, group))
            continue;
        const struct departure *before = route_departure(access, group);
        now.known &= array_append(access->heap, &now.groups, &now.count, &now.capacity,
                                  before != NULL ? *before : (struct departure){group, access->last_caller_id});
    }
    heap_free(access->heap, access->leaving.groups);
    access->leaving = now;
}
