/* Which groups have keys. */
#include "front/resp/core/front_internal.h"
#include "node/node_members.h"

bool front_group_has_keys(const struct directory_group *group)
{
    return group->prefix_size > 0 && strcmp(group->service, kv_service.name) == 0;
}

uint32_t front_key_groups(const struct front *front, uint32_t groups[FRONT_GROUPS_MAX])
{
    const struct directory *directory = node_directory(front->node);
    uint32_t count = 0;
    groups[count++] = 0;
    for (uint32_t i = 0; i < directory->count; i++)
        if ((front_group_has_keys(&directory->groups[i]) || directory->groups[i].shard.standing == SHARD_LISTED) &&
            node_hosts(front->node, directory->groups[i].number))
            groups[count++] = directory->groups[i].number;
    return count;
}

const char *front_name_of_group(const struct front *front, uint32_t number)
{
    const struct directory_group *group = directory_find_number(node_directory(front->node), number);
    return group != NULL ? group->name : "default";
}
