/* Sets of members, and looking up nodes and groups (placement.h). */
#include "placement/placement.h"

#include <string.h>

#include "base/ids.h"
#include "base/sorted.h"

bool placement_has(const struct placement_members *members, uint32_t node)
{
    return ids_have(members->nodes, members->count, node);
}

void placement_add(struct placement_members *members, uint32_t node)
{
    if (members->count == PLACEMENT_MEMBERS_MAX || placement_has(members, node))
        return;
    sorted_insert(members->nodes, members->count++, node, listed > added);
}

void placement_remove(struct placement_members *members, uint32_t node)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < members->count; i++)
        if (members->nodes[i] != node)
            members->nodes[kept++] = members->nodes[i];
    members->count = kept;
}

bool placement_same(const struct placement_members *one, const struct placement_members *other)
{
    return one->count == other->count && memcmp(one->nodes, other->nodes, one->count * sizeof one->nodes[0]) == 0;
}

struct placement_node *placement_node_of(const struct placement_cluster *cluster, uint32_t id)
{
    uint32_t low = 0, high = cluster->node_count;
    if (id - 1 < high && cluster->nodes[id - 1].id == id) /* most clusters number their nodes from 1 */
        return &cluster->nodes[id - 1];
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (cluster->nodes[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < cluster->node_count && cluster->nodes[low].id == id ? &cluster->nodes[low] : NULL;
}

struct placement_group *placement_group_of(const struct placement_cluster *cluster, uint32_t number)
{
    uint32_t low = 0;
    sorted_search(low, cluster->group_count, cluster->groups[middle].number < number);
    return low < cluster->group_count && cluster->groups[low].number == number ? &cluster->groups[low] : NULL;
}
