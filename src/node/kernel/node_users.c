/* What a node needs to know of the users, which fronts enforce. */
#include "node/kernel/node_internal.h"

bool node_users_version(const struct node *node, uint64_t *out)
{
    const struct member *member = node_member_of(node, 0);
    if (member == NULL || !member->role->has_state || member->adopting.phase != ADOPT_NONE)
        return false;
    *out = member->service->users_version != NULL ? member->service->users_version(member->service_self) : 0;
    return true;
}

uint32_t node_level_of_clients(const struct node *node)
{
    uint64_t version;
    if (node_directory(node)->settings_count > 0) /* an older gateway could not read the directory */
        return LEVEL_SETTINGS;
    return node_users_version(node, &version) && version > 0 ? LEVEL_OPERATED : LEVEL_OLDEST;
}
