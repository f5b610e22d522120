/* All nodes of the cluster (node_members.h): those with a seat in the first group, and its followers. */
#include "node/succession/succession_internal.h"
#include "placement/placement.h"

uint32_t node_cluster_nodes(const struct node *node, uint32_t out[ROSTER_NODES_MAX])
{
    const struct followers *followers = &rosters_of(node)->followers;
    struct roster roster;
    uint32_t count = 0, seat = 0, follower = 0;
    if (!node_roster(node, node->members[0]->spec->group, &roster))
        return 0;
    while (count < ROSTER_NODES_MAX && (seat < roster.seat_count || follower < followers->count)) {
        bool seated = follower == followers->count ||
                      (seat < roster.seat_count && roster.seats[seat].node < followers->nodes[follower]);
        out[count++] = seated ? roster.seats[seat++].node : followers->nodes[follower++];
    }
    return count;
}

bool member_has_session(const struct member *member, uint32_t id)
{
    for (uint32_t i = 0; i < member->sessions.count; i++)
        if (member->sessions.sessions[i].node == id)
            return true;
    return false;
}

bool node_cluster_node(const struct node *node, uint32_t id, struct cluster_node *out)
{
    const struct followers *followers = &rosters_of(node)->followers;
    struct roster roster;
    int place = followers_place(followers, id);
    if (place >= 0) {
        out->seat = (struct seat){.node = id, .flags = SEAT_FOLLOWS};
        memcpy(out->seat.address, followers->addresses[place], sizeof out->seat.address);
    } else if (node_roster(node, node->members[0]->spec->group, &roster) && (place = roster_place(&roster, id)) >= 0) {
        out->seat = roster.seats[place];
    } else {
        return false;
    }
    out->up = node_reaches(node, id);
    /* Before its first command, a follower cannot tell a new group from one in which it has voted and forgotten. */
    out->ready = (out->seat.flags & SEAT_MEMBER) != 0 ||
                 (out->seat.flags == SEAT_FOLLOWS && member_has_session(node->members[0], id));
    return true;
}

/* Only the balancer lowers k without being asked, and it keeps no more than PLACEMENT_VOTERS_MAX voters. */
uint32_t node_asked_k(const struct node *node)
{
    const struct member *first = node->members[0];
    struct roster roster;
    uint32_t k = node_roster(node, first->spec->group, &roster) ? roster.k : 0;
    uint32_t asked_k = succession_of(first)->plan.asked_k, most = masked_among(PLACEMENT_VOTERS_MAX, false);
    asked_k = asked_k < most ? asked_k : most;
    return asked_k > k ? asked_k : k;
}

uint64_t node_entered_index(const struct node *node)
{
    return rosters_of(node)->entered_index;
}
