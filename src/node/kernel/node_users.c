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
