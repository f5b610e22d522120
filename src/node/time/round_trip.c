/* Measuring how far away a peer is (kernel/node_distance.c has what depends on it).
 *
 * Each peer is asked for the time once a second (node_clock.c). Its distance is the shortest of the latest round trips:
 * what one of them took beyond that was a delay, which node_late.c deals with. A peer keeps its distance while it is
 * disconnected, because connecting again takes round trips too. A near peer counts as being at no distance at all. */
#include "base/time.h"
#include "node/node_members.h"
#include "node/time/time_internal.h"
#include "node/time/time_rules.h"

enum {
    NEAR_MS = 10,            /* the configured timeouts cover a round trip that is shorter */
    ROUND_TRIP_MS_MAX = 500, /* a longer one counts as this long, so that no peer can make a node wait for ever */
};

static int64_t shortest_ns(const struct peer_clock *distance)
{
    int64_t least_ns = ROUND_TRIP_MS_MAX * NS_PER_MS;
    for (uint64_t i = 0; i < distance->count && i < DISTANCE_SAMPLES; i++)
        if (distance->samples_ns[i] < least_ns)
            least_ns = distance->samples_ns[i];
    return least_ns;
}

/* Nobody waits for a replica, unless a switch of sites has yet to take its seats away. */
static bool is_awaited(const struct node *node, const struct peer *peer)
{
    if (!peer->copies || !node_is_replica(node, peer->id))
        return true;
    for (uint32_t i = 0; i < node->member_count; i++)
        if (spec_member_place(node->members[i]->spec, peer->id) >= 0)
            return true;
    return false;
}

bool node_distance_note(struct node *node, struct peer *peer, int64_t took_ns)
{
    struct peer_clock *distance = peer_clock_of(node, peer);
    /* A process that was stopped answers all the questions of that time at once. */
    if (took_ns >= NODE_CLOCK_ASK_MS * NS_PER_MS || rule_is_off(&node->options->groups[0], SAFEGUARD_ROUND_TRIPS_ADDED))
        return false;
    distance->samples_ns[distance->count++ % DISTANCE_SAMPLES] = took_ns;
    int64_t least_ns = shortest_ns(distance);
    if (distance->count == 1 && least_ns >= NEAR_MS * NS_PER_MS)
        return true; /* one slow answer may be a delay, so the peer is asked again first */
    peer->round_trip_ns = least_ns < NEAR_MS * NS_PER_MS ? 0 : least_ns;
    node->farthest_ns = 0;
    for (const struct peer *other = node->peers; other < node->peers + node->peer_count; other++)
        if (other->id != 0 && other->round_trip_ns > node->farthest_ns && is_awaited(node, other))
            node->farthest_ns = other->round_trip_ns;
    return peer->round_trip_ns > 0 && distance->count < DISTANCE_SAMPLES;
}
