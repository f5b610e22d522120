/* Whether a member is still replaying its log (node/node_loading.h). */
#include "node/node_loading.h"

#include "node/kernel/node_internal.h"

/* Only Raft and Paxos are sure to reach their commit index without another request or message. */
void member_loading_begin(struct member *member)
{
    struct member_status status;
    member_status(member, &status);
    bool replays = member->protocol->traits.needs_leader && group_can(member->spec)->rely_on_leader &&
                   member->role->holds_copy && status.last_index > status.applied_index;
    member->loads_until = replays ? status.last_index : 0;
}

bool member_is_loading(const struct member *member)
{
    if (member->state_index >= member->loads_until)
        return false;
    struct member_status status;
    member_status(member, &status);
    bool commits_alone = member->spec->member_count == 1 && status.voter && wal_room(member->node->wal) > 0;
    return status.applied_index < member->loads_until && (status.commit_index > status.applied_index || commits_alone);
}

bool node_is_loading(const struct node *node)
{
    for (uint32_t i = 0; i < node->member_count; i++)
        if (member_is_loading(node->members[i]))
            return true;
    return false;
}
