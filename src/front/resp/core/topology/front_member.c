/* The nodes of the group `default` in the words of Redis' clients. Every node takes writes, so each one calls itself a
 * master, and counts the other members, which hold copies of what it takes, as its replicas. It does not list them in
 * INFO or ROLE: a client that followed such a list would find more masters. */
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/topology/front_copies.h"
#include "node/capabilities.h"
#include "node/node_shards.h"

static bool begins_with(struct span text, const char *beginning)
{
    size_t size = strlen(beginning);
    return text.size >= size && memcmp(text.data, beginning, size) == 0;
}

static bool is_near(struct span host)
{
    return begins_with(host, "127.") || span_equal(host, span_string("::1")) ||
           span_equal(host, span_string("localhost"));
}

struct span front_host_for(const struct connection *connection, struct span host)
{
    struct span local, port;
    front_split_address(span_string(connection->local), &local, &port);
    bool anywhere = host.size == 0 || span_equal(host, span_string("0.0.0.0")) || span_equal(host, span_string("::"));
    return anywhere || (is_near(host) && local.size > 0 && !is_near(local)) ? local : host;
}

uint32_t front_replica_count(const struct front *front)
{
    uint32_t count = 0;
    struct node_peer_status peer;
    for (uint32_t place = 0; node_peer_status(front->node, place, &peer); place++)
        count += peer.connected && !peer.client && route_is_member(&front->access, 0, peer.node);
    bool outside = !node_can(front->node)->join_cluster || !route_is_member(&front->access, 0, node_id(front->node));
    return outside && count > 0 ? count - 1 : count; /* then one of those is the master */
}

static uint32_t connected_members(const struct front *front, const struct roster *roster)
{
    uint32_t count = roster_has(roster, node_id(front->node), SEAT_MEMBER);
    struct node_peer_status peer;
    for (uint32_t place = 0; node_peer_status(front->node, place, &peer); place++)
        count += peer.connected && !peer.client && roster_has(roster, peer.node, SEAT_MEMBER);
    return count;
}

uint32_t front_within_copies(const struct front *front, uint32_t replicas)
{
    const struct directory *directory = node_directory(front->node);
    struct roster roster;
    for (uint32_t i = 0; i < directory->count && replicas > 0; i++) {
        const struct directory_group *group = &directory->groups[i];
        if (!directory_is_shard(group) || !node_roster(front->node, group->number, &roster))
            continue;
        uint32_t copies = connected_members(front, &roster);
        if (copies > 0 && copies - 1 < replicas) /* a shard without any takes no writes */
            replicas = copies - 1;
    }
    return replicas;
}
