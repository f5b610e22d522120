/* What fronts watch for a change of the users (node.h). */
#include "node/node_internal.h"

bool node_users_version(const struct node *node, uint64_t *out)
{
    const struct member *member = node_member_of(node, 0);
    if (member == NULL || member->spec->served_by != NULL || member->adopting.phase != ADOPT_NONE)
        return false;
    *out = member->service->users_version != NULL ? member->service->users_version(member->service_self) : 0;
    return true;
}
