/* The tree along which the replicas of a group feed each other.
 *
 * Those of one site that are up form a tree in the order of their numbers, and only its root is fed by a voter. So a
 * site gets each byte once. Each replica works the tree out for itself. They may disagree about who is up, but a parent
 * always has a lower number than its child, so there is no cycle.
 *
 * The leader knows first what is committed, so it feeds the roots, but those of two sites at most. */
#include "base/time.h"
#include "node/succession/succession_internal.h"

enum { ACQUAINTED_S = 2 }; /* after so long a node that has started knows who is up */

void member_set_site_holders(struct member *member, const uint32_t *nodes, uint32_t count)
{
    memcpy(succession_of(member)->site_holders, nodes, count * sizeof *nodes);
    succession_of(member)->site_holder_count = count;
}

/* Only the replicas that share the shards know who has which. Another one tries, and turns to a voter if it fails. */
static bool has_copy(const struct member *member, const struct replica *own, const struct replica *replica)
{
    const struct succession *state = succession_of(member);
    for (uint32_t i = 0; i < state->site_holder_count; i++)
        if (state->site_holders[i] == replica->node)
            return true;
    return !own->shares || !replica->shares || !member->spec->is_shard;
}

static bool is_in_tree(const struct member *member, uint32_t id)
{
    const struct node *node = member->node;
    bool is_new = node->now_ns - rosters_of(node)->fed_since_ns < ACQUAINTED_S * NS_PER_S;
    return (is_new || node_reaches(node, id)) && member_has_follower(member, id);
}

/* Until it has caught up it knows no leader, and any voter will do. */
static uint32_t voter_for_root(const struct member *member, const struct roster *known, bool is_led)
{
    uint32_t voters[ROSTER_MEMBERS_MAX], count = roster_list(known, SEAT_MEMBER, voters);
    uint32_t place = (member->spec->self + member->spec->group) % count;
    if (is_led && roster_has(known, member->orderer, SEAT_MEMBER))
        return member->orderer;
    return voters[voters[place] == member->orderer ? (place + 1) % count : place];
}

uint32_t replica_parent(const struct member *member, const struct roster *known, const struct replica *own)
{
    uint32_t before[ROSTER_NODES_MAX], count = 0;
    const char *other_site = NULL;
    bool is_led = true;
    if (rosters_of(member->node)->fed_since_ns == 0)
        rosters_of(member->node)->fed_since_ns = member->node->now_ns;
    for (const struct replica *at = rosters_of(member->node)->followers.replicas; at < own; at++) {
        if (!is_in_tree(member, at->node))
            continue;
        if (strcmp(at->site, own->site) == 0) {
            if (has_copy(member, own, at))
                before[count++] = at->node;
        } else if (other_site == NULL) {
            other_site = at->site;
        } else {
            is_led &= strcmp(at->site, other_site) == 0;
        }
    }
    if (count == 0 || rule_is_off(member->spec, REPLICA_FED_BY_VOTERS))
        return voter_for_root(member, known, is_led);
    return before[(count - 1) / CHILDREN_MAX];
}
