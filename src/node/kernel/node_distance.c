/* How far away the other nodes are. Timeouts are configured for a near network, and whoever waits for an answer adds
 * the round trips that the answer needs, so that the default options also serve nodes on different continents.
 *
 * Each peer is asked for the time once a second (node_clock.c). Its distance is the shortest of the latest round trips:
 * what one of them took beyond that was a delay, which node_late.c deals with. A peer keeps its distance while it is
 * disconnected, because connecting again takes round trips too. A near peer counts as being at no distance at all. */
#include "base/time.h"
#include "contract/safeguard.h"
#include "node/kernel/node_internal.h"

enum {
    NEAR_MS = 10,              /* the configured timeouts cover a round trip that is shorter */
    ROUND_TRIP_MS_MAX = 500,   /* a longer one counts as this long, so that no peer can make a node wait for ever */
    ROUND_TRIPS_A_COMMAND = 3, /* to the leader, to a quorum and back, under any protocol and through a gateway */
};

static int64_t shortest_ns(const struct distance *distance)
{
    int64_t least_ns = ROUND_TRIP_MS_MAX * NS_PER_MS;
    for (uint64_t i = 0; i < distance->count && i < DISTANCE_SAMPLES; i++)
        if (distance->samples_ns[i] < least_ns)
            least_ns = distance->samples_ns[i];
    return least_ns;
}

bool node_distance_note(struct node *node, struct peer *peer, int64_t took_ns)
{
    struct distance *distance = &peer->distance;
    /* A process that was stopped answers all the questions of that time at once. */
    if (took_ns >= NODE_CLOCK_ASK_MS * NS_PER_MS ||
        safeguard_is_off(&node->options->groups[0], SAFEGUARD_ROUND_TRIPS_ADDED))
        return false;
    distance->samples_ns[distance->count++ % DISTANCE_SAMPLES] = took_ns;
    int64_t least_ns = shortest_ns(distance);
    if (distance->count == 1 && least_ns >= NEAR_MS * NS_PER_MS)
        return true; /* one slow answer may be a delay, so the peer is asked again first */
    distance->round_trip_ns = least_ns < NEAR_MS * NS_PER_MS ? 0 : least_ns;
    node->farthest_ns = 0;
    for (const struct peer *other = node->peers; other < node->peers + node->peer_count; other++)
        if (other->id != 0 && other->distance.round_trip_ns > node->farthest_ns)
            node->farthest_ns = other->distance.round_trip_ns;
    return distance->round_trip_ns > 0 && distance->count < DISTANCE_SAMPLES;
}

int64_t node_round_trip_ns(const struct node *node, uint32_t id)
{
    const struct peer *peer = node->farthest_ns > 0 && id != 0 ? node_peer_of(node, id) : NULL;
    return peer != NULL ? peer->distance.round_trip_ns : 0;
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
    bool follows = member->orderer != 0 && member->orderer != spec->self && !spec_proven(spec);
    return follows ? node_round_trip_ns(member->node, member->orderer) : member_round_trip_ns(member);
}

int64_t node_travel_ns(const struct node *node)
{
    return ROUND_TRIPS_A_COMMAND * node->farthest_ns;
}

int64_t member_patience_ns(const struct member *member)
{
    return member->spec->tuning.election_timeout_ns + ROUND_TRIPS_A_COMMAND * member_round_trip_ns(member);
}
