/* A node's view of a group's leader and quorum (node_leadership.h). */
#include "node/node_leadership.h"

#include "node/kernel/node_internal.h"
#include "protocol/leased.h"

bool node_leadership(const struct node *node, uint32_t group, struct node_leadership *out)
{
    const struct member *member = node_member_of(node, group);
    if (member == NULL || node->arriving || member_quorum(member) == 0 ||
        spec_member_place(member->spec, member->spec->self) < 0)
        return false;
    if (member->spec->is_shard && member->role->is_fed) /* while it is filled, it replays former members */
        return false;
    const struct group_spec *spec = member->spec;
    struct member_status status;
    member_status(member, &status);
    *out = (struct node_leadership){.spec = spec, .term = status.term, .quorum = member_quorum(member)};
    out->leased = node->now_ns < leased_until_ns(member->protocol, member->runner.core);
    for (uint32_t place = 0; place < spec->member_count; place++) {
        bool heard = member_hears_node(member, spec->members[place]);
        out->reached += heard;
        if (!heard && place < 64)
            out->unreached |= UINT64_C(1) << place;
        if (heard && spec->members[place] == member->orderer)
            out->leader = member->orderer;
    }
    return true;
}

bool node_is_led(const struct node *node, uint32_t group)
{
    const struct member *member = node_member_of(node, group);
    return member != NULL && member->orderer != node->options->id;
}
