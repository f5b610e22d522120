/* The slot map of a sharded cluster (slot_map.h).
 *
 * Each shard's range goes to its leader. Clients know only one role for a node, so a node that leads any shard is a
 * master and nobody's replica. Every other node is the replica of one master.
 *
 * The map changes only at the end of a transfer, and leaves out the shards of prefixes. So all nodes make the same one,
 * and a master passes on the commands for the keys that it does not have. */
#include "front/resp/core/topology/slot_map.h"
#include "node/node_balance.h"
#include "service/directory/directory_transfers.h"

static bool is_usable(const struct slot_map *map, uint32_t id)
{
    const struct map_node *node = slot_map_node(map, id);
    return node != NULL && node->usable;
}

/* 0: no node is usable. */
static uint32_t lowest_usable(const struct slot_map *map)
{
    uint32_t lowest = 0;
    for (const struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++)
        if (node->usable && !node->only_reads && (lowest == 0 || node->id < lowest))
            lowest = node->id;
    return lowest;
}

/* Without a leader that clients can use, another member stands in, or else any node. All nodes make the same choice. */
static uint32_t master_of_shard(const struct front *front, const struct slot_map *map, uint32_t shard)
{
    uint32_t leader = node_group_leader(front->node, shard), members[ROSTER_MEMBERS_MAX];
    if (is_usable(map, leader))
        return leader;
    struct roster roster;
    uint32_t count = node_roster(front->node, shard, &roster) ? roster_list(&roster, SEAT_MEMBER, members) : 0;
    for (uint32_t i = 0; i < count; i++)
        if (is_usable(map, members[i]))
            return members[i];
    return lowest_usable(map);
}

/* The node with the lowest id that has no role yet, among the members of `roster` unless that is NULL. */
static struct map_node *first_free(struct slot_map *map, const struct roster *roster)
{
    struct map_node *first = NULL;
    for (struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++)
        if (node->master == 0 && (first == NULL || node->id < first->id) &&
            (roster == NULL || roster_has(roster, node->id, SEAT_MEMBER)))
            first = node;
    return first;
}

/* Gives one more replica to each master that `served` does not mark, and marks it. */
static void deal_replicas(const struct front *front, struct slot_map *map, bool with_copy, bool *served)
{
    const struct directory *directory = node_directory(front->node);
    struct roster roster;
    for (uint32_t i = 0; i < map->range_count && first_free(map, NULL) != NULL; i++) {
        const struct slot_range *range = &map->ranges[i];
        bool *has_one = &served[slot_map_node(map, range->master) - map->nodes];
        if (*has_one ||
            (with_copy && !node_roster(front->node, directory_listed_owner(directory, range->first), &roster)))
            continue;
        struct map_node *replica = first_free(map, with_copy ? &roster : NULL);
        if (replica != NULL)
            replica->master = range->master;
        *has_one = replica != NULL;
    }
}

/* The masters get equally many replicas, and first those that have a copy of one of their shards. */
static void assign_replicas(const struct front *front, struct slot_map *map)
{
    for (struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++)
        node->master = map->range_count == 0 || slot_map_range_of(map, node->id) != NULL ? node->id : 0;
    while (first_free(map, NULL) != NULL) {
        bool served[SLOT_MAP_NODES_MAX] = {0};
        deal_replicas(front, map, true, served);
        deal_replicas(front, map, false, served);
    }
}

void slot_map_assign_shards(const struct front *front, struct slot_map *map)
{
    const struct directory *directory = node_directory(front->node);
    if (lowest_usable(map) == 0)
        map->nodes[0].usable = map->serves; /* it is leaving, but the client can reach nobody else */
    for (uint32_t slot = 0; lowest_usable(map) != 0 && slot < SLOT_COUNT && map->range_count < SLOT_MAP_RANGES_MAX;) {
        uint32_t owner = directory_listed_owner(directory, slot), end = directory_slots_end(directory, owner);
        if (end <= slot)
            break;
        map->ranges[map->range_count++] = (struct slot_range){slot, end - 1, master_of_shard(front, map, owner)};
        slot = end;
    }
    assign_replicas(front, map);
    /* A master's epoch is its id, and the cluster's epoch must not be lower than any master's. */
    for (const struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++)
        map->epoch = node->id > map->epoch ? node->id : map->epoch;
}
