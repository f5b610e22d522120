/* The role of a voter (node_role.h). */
#include "node/kernel/node_internal.h"

/* Members speak with members, and gateways with members. A proof says who sent a message, and not whether it may. */
bool member_with_state_may_receive(const struct member *member, const struct peer *from, enum header_kind kind)
{
    if (from == NULL)
        return true;
    if (!peer_is_node(from))
        return peer_is_gateway(from) && kind == HEADER_CLIENT;
    if (spec_member_place(member->spec, from->id) >= 0)
        return kind != HEADER_CLIENT;
    if (member == member->node->members[0] ? from->follows : from->copies && group_can(member->spec)->serve_outsiders)
        return kind != HEADER_MESSAGE;
    if (member->spec->is_shard && kind == HEADER_CLIENT) /* a learner may not know yet that it has lost its seat */
        return true;
    const struct roster *known = node_known_roster(member->node, member->spec->group);
    return kind != HEADER_MESSAGE && known != NULL && roster_place(known, from->id) >= 0; /* a learner */
}

/* Who is away gets the rest when it is heard again. */
static bool others_have(const struct member *member, uint64_t index)
{
    struct member_progress other;
    uint32_t there = 1;
    for (uint32_t place = 0; node_member_progress(member->node, member->spec->group, place, &other); place++) {
        if (!member_hears_node(member, other.node))
            continue;
        if (other.stored_index != index || other.suspicion > 0)
            return false;
        there++;
    }
    return there >= member_quorum(member);
}

static bool is_settled(const struct member *member)
{
    struct member_status status;
    member_status(member, &status);
    if (!status.voter || status.doubts || status.last_index != member->state_index)
        return false;
    return member->orderer == member->spec->self ? others_have(member, status.last_index)
                                                 : member_hears_node(member, member->orderer);
}

const struct member_role voter_role = {
    .sends = HEADER_MESSAGE,
    .has_state = true,
    .holds_copy = true,
    .votes = true,
    .may_receive = member_with_state_may_receive,
    .is_settled = is_settled,
};
