/* Which keys a node of a sharded cluster reports in cluster mode. Clients merge KEYS, SCAN and DBSIZE over the masters,
 * so each master reports the shards that the map gives it, and a replica reports those of its master. The groups with a
 * prefix have keys in all slots; the owner of slot 0 reports them. The keys of a prefix that is kept together go by
 * their slots. */
#include "contract/tool_name.h"
#include "front/resp/core/topology/slot_map.h"
#include "front/resp/shards/cluster_share.h"
#include "service/directory/directory_shards.h"

/* False: the connection sees all keys. */
static bool sees_share(const struct connection *connection, struct slot_map *map)
{
    if (!cluster_speaks_for_itself(connection) ||
        (connection->name != NULL && strcmp(connection->name, TOOL_CONNECTION_NAME) == 0))
        return false;
    slot_map_of(connection, map);
    return map->by_shards && map->range_count > 0;
}

static bool is_in_share(const struct slot_map *map, const struct directory_group *group)
{
    return slot_map_is_own(map, directory_is_shard(group) ? group->shard.first_slot : 0);
}

static bool asks_for_share(const struct connection *connection, struct slot_map *map)
{
    uint16_t op = connection->last_op;
    return (op == OP_KEYS || op == OP_SCAN || op == OP_DBSIZE || op == OP_RANDOMKEY) && sees_share(connection, map);
}

void cluster_clear_others_slots(const struct connection *connection, uint8_t slots[SLOT_COUNT])
{
    struct slot_map map;
    if (!asks_for_share(connection, &map))
        return;
    for (const struct slot_range *range = map.ranges; range < map.ranges + map.range_count; range++)
        if (range->master != map.nodes[0].master)
            memset(slots + range->first, 0, range->last + 1 - range->first);
}

uint32_t cluster_keep_share(const struct connection *connection, uint32_t *groups, uint32_t count)
{
    struct slot_map map;
    if (!asks_for_share(connection, &map))
        return count;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct directory_group *group = directory_find_number(node_directory(connection->front->node), groups[i]);
        if (group == NULL || (is_in_share(&map, group) && group->shard.prefix.size == 0))
            groups[kept++] = groups[i];
    }
    return kept;
}

/* Like the rest of INFO, this asks no other node. So it leaves out the groups of which this node has no copy. */
bool cluster_print_share(const struct connection *connection, struct buffer *out)
{
    struct slot_map map;
    if (!sees_share(connection, &map))
        return false;
    const struct node *node = connection->front->node;
    const struct directory *directory = node_directory(node);
    struct service_figures sum = {0};
    for (const struct directory_group *group = directory->groups;
         group != NULL && group < directory->groups + directory->count; group++) {
        struct service_figures figures;
        if (!directory_group_has_keys(group) || !is_in_share(&map, group) ||
            !node_service_figures(node, group->number, &figures))
            continue;
        for (uint32_t db = 0; db < SERVICE_DATABASES_MAX; db++)
            front_database_add(&sum.databases[db], &figures.databases[db]);
    }
    front_print_keyspace(&sum, out);
    return true;
}
