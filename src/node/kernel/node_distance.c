/* How far away the other nodes are. Timeouts are configured for a near network, and whoever waits for an answer adds
 * the round trips that the answer needs, so that the default options also serve nodes on different continents. The part
 * time/ measures them. */
#include "base/time.h"
#include "node/kernel/node_internal.h"

enum {
    ROUND_TRIPS_A_COMMAND = 3, /* to the leader, to a quorum and back, under any protocol and through a gateway */
};

int64_t node_round_trip_ns(const struct node *node, uint32_t id)
{
    const struct peer *peer = id != 0 ? node_peer_of(node, id) : NULL;
    return peer != NULL ? peer->round_trip_ns : 0;
}

int64_t member_round_trip_ns(const struct member *member)
{
    int64_t farthest_ns = 0;
    for (uint32_t i = 0; member->node->farthest_ns > 0 && i < member->spec->member_count; i++) {
        int64_t round_trip_ns = node_round_trip_ns(member->node, member->spec->members[i]);
        if (round_trip_ns > farthest_ns)
            farthest_ns = round_trip_ns;
    }
    return farthest_ns;
}

/* A follower waits for its leader alone, so a far member does not slow down the failover among near ones. Under PBFT,
 * and at a gateway, every step needs a quorum. */
int64_t member_awaited_round_trip_ns(const struct member *member)
{
    const struct group_spec *spec = member->spec;
    if (member->node->farthest_ns == 0)
        return 0;
    bool follows = member->orderer != 0 && member->orderer != spec->self && group_can(spec)->rely_on_leader;
    return follows ? node_round_trip_ns(member->node, member->orderer) : member_round_trip_ns(member);
}

int64_t node_travel_ns(const struct node *node)
{
    return ROUND_TRIPS_A_COMMAND * node->farthest_ns;
}

int64_t member_patience_ns(const struct member *member)
{
    int64_t round_trip_ns = member->node->farthest_ns > 0 ? member_round_trip_ns(member) : 0;
    return member->spec->tuning.election_timeout_ns + ROUND_TRIPS_A_COMMAND * round_trip_ns;
}
