/* Which nodes follow, copy or have been filled (node/node_members.h). The part that changes members keeps the lists. */
#include "node/kernel/node_internal.h"
#include "node/node_members.h"

bool node_follows(const struct node *node, uint32_t id)
{
    const struct roster *cluster = node_known_roster(node, node->options->groups[0].group);
    return followers_place(node->followers, id) >= 0 ||
           (cluster != NULL && roster_has(cluster, id, SEAT_FOLLOWS) && !roster_has(cluster, id, SEAT_MEMBER));
}

const struct replica *node_replica(const struct node *node, uint32_t id)
{
    const struct followers *followers = node->followers;
    uint32_t place = followers_replica_place(followers, id);
    return place < followers->replica_count && followers->replicas[place].node == id ? &followers->replicas[place]
                                                                                     : NULL;
}

bool node_is_replica(const struct node *node, uint32_t id)
{
    const struct replica *replica = node_replica(node, id);
    return replica != NULL && !replica->promoted &&
           !roster_has(node_known_roster(node, node->options->groups[0].group), id, SEAT_MEMBER);
}

bool node_only_copies(const struct node *node)
{
    uint32_t self = node->options->id;
    if (followers_place(node->followers, self) >= 0)
        return node_is_replica(node, self);
    for (uint32_t i = 0; i < node->member_count; i++)
        if (member_has_core(node->members[i]))
            return false;
    return true;
}

bool node_is_filled(const struct node *node, uint32_t group, uint32_t id)
{
    const struct member *member = node_member_of(node, group);
    int place = member != NULL ? roster_planned_place(member->instance.roster, id) : -1;
    return place >= 0 && member->instance.filled[place] != 0;
}
