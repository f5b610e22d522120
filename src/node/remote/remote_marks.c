/* Remote members across a hand-over to a new process (remote_marks.h). */
#include "node/remote/remote_marks.h"

#include "node/remote/remote_internal.h"

bool node_remote_mark(const struct node *node, uint32_t group, uint64_t *index)
{
    const struct remote *remote = remote_find(node, group);
    if (node->notices_wanted == 0 || remote == NULL || remote->phase == REMOTE_PREPARES)
        return false;
    *index = remote->member.state_index;
    return true;
}

static bool resume(struct node *node, uint32_t group, uint64_t index)
{
    if (node->notices_wanted == 0)
        return true;
    if (!node_reaches_remotely(node, group))
        return group < node->directory.next_number; /* else the node has yet to learn of it again */
    struct member *replica = node_member_of(node, group);
    struct remote *remote = remote_find(node, group);
    if (remote == NULL && (remote = replica != NULL ? stand_in_for(replica) : remote_make(node, group)) == NULL)
        return false;
    if (replica != NULL) { /* it takes over at the remote member's index */
        replica->noticed_index = 0;
        guests_of(replica)->has_served = false;
    }
    remote->member.state_index = index;
    remote->resumes = true;
    return true;
}

bool node_listen_again(struct node *node, uint32_t group, uint64_t index, bool was_remote)
{
    struct member *replica = node_member_of(node, group);
    if (was_remote || replica == NULL || (node->notices_wanted != 0 && !replica_serves_again(replica)))
        return resume(node, group, index);
    return node_notices_behind(node, group, index);
}
