/* Keeping the order of a pipeline of which the service has deferred a command (SERVICE_DEFERRED).
 *
 * Those behind it are on their way by then, and the service knows no connections. So it defers every update of this
 * node that follows another, until the node says RESUME. From the first such answer until that of RESUME no front hands
 * in one that follows; then all that was before has its answer, and each connection knows where it stands. */
#include "node/kernel/node_internal.h"

static bool resumes(const struct member *member)
{
    return member->resume_due || lane_waiting(&member->lanes[0], member->resume_number);
}

bool node_request_may_follow(const struct node *node, uint32_t group)
{
    const struct member *member = node_asker_of(node, group);
    return member == NULL || !resumes(member);
}

void member_deferred(struct member *member)
{
    if (!resumes(member))
        member->resume_due = member->touched = true;
}

/* If it is lost, the next update that follows is deferred, which asks for another. */
void member_resume_turn(struct member *member)
{
    struct node *node = member->node;
    uint32_t group = member->spec->group;
    if (!member->resume_due || !node_request_room(node, group, false))
        return;
    struct buffer *out = node_request_begin(node, group, false);
    size_t at = command_begin(out, OP_RESUME, 0, 0);
    if (at == SIZE_MAX) {
        node_request_abandon(node, group, false);
        return;
    }
    command_end(out, at);
    member->resume_due = false;
    member->resume_number = member->lanes[0].next_number;
    node_request_commit(node, group, false, NODE_COOKIE_OWN);
}
