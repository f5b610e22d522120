/* The map from slots to nodes (slot_map.h). */
#include "front/resp/core/topology/slot_map.h"

#include "base/time.h"
#include "front/resp/core/front_text.h"
#include "node/capabilities.h"
#include "node/node_shards.h"

/* Every second, nodes ask each other for the time, and gateways ask for the users. A paused node stays connected, but
 * it does not answer. */
static const int64_t SILENCE_NS_MAX = 2 * NS_PER_S;
/* With fewer nodes, the spare master would have to become the main one when another node fails. */
enum { SPARE_NODES_MIN = 3 };

/* ---- the nodes and their addresses ---- */

static void set_address(const struct connection *asker, struct map_node *node, struct span address)
{
    struct span port;
    uint64_t number = 0;
    front_split_address(address, &node->host, &port);
    node->host = front_host_for(asker, node->host);
    node->port = front_number(port, &number) ? (uint32_t)number : 0;
}

/* In mode `both` each master would report all keys, so the map of shards names the ports in cluster mode, if any. */
static bool prefers_cluster_ports(const struct connection *asker, const struct slot_map *map)
{
    return map->by_shards && cluster_mode_of(asker) == CLIENT_MODE_BOTH;
}

static struct map_node own_node(const struct connection *asker, const struct slot_map *map,
                                const struct node_group_status *status)
{
    const struct front *front = asker->front;
    struct map_node self = {.id = node_id(front->node), .self = true, .reached = true, .followed = true};
    self.stored_index = status->member.last_index;
    self.only_reads = node_is_replica(front->node, self.id);
    set_address(asker, &self, front_own_address(asker));
    if (self.port == 0)
        set_address(asker, &self, span_string(asker->local));
    if (asker->at_cluster_port || (prefers_cluster_ports(asker, map) && front->options.cluster_port != 0))
        self.port = front->options.advertised_cluster_port;
    return self;
}

bool slot_map_reaches(const struct front *front, const struct node_peer_status *peer)
{
    return peer->connected && front->now_ns - peer->last_heard_ns <= SILENCE_NS_MAX + node_travel_ns(front->node);
}

/* A client in cluster mode is sent only to ports in that mode, and if possible to the kind of port that it came to. A
 * cluster port takes TLS and plain connections as the node's other ports do. */
static struct map_node peer_node(const struct connection *asker, const struct slot_map *map,
                                 const struct node_peer_status *peer)
{
    const struct front *front = asker->front;
    struct map_node node = {
        .id = peer->node, .reached = slot_map_reaches(front, peer), .heard_ns = peer->last_heard_ns};
    node.only_reads = node_is_replica(front->node, node.id);
    set_address(asker, &node, front_peer_address(asker, peer));
    bool keeps_port = peer->cluster_mode && (!asker->at_cluster_port || peer->cluster_port == 0);
    bool changes_port = cluster_mode_of(asker) == CLIENT_MODE_CLUSTER
                            ? !keeps_port
                            : peer->cluster_port != 0 && prefers_cluster_ports(asker, map);
    if (node.port != 0 && changes_port)
        node.port = peer->cluster_port;
    struct member_progress progress;
    for (uint32_t i = 0; !node.followed && node_member_progress(front->node, 0, i, &progress); i++) {
        node.followed = progress.node == peer->node;
        node.stored_index = node.followed ? progress.stored_index : 0;
    }
    return node;
}

/* In a sharded cluster the followers of `default` serve clients as its members do. */
static bool belongs_in_map(const struct front *front, const struct slot_map *map, uint32_t id)
{
    return route_is_member(&front->access, 0, id) || (map->by_shards && node_follows(front->node, id)) ||
           node_is_replica(front->node, id);
}

static void find_who_is_in_all_groups(const struct front *front, struct slot_map *map)
{
    const struct directory *directory = node_directory(front->node);
    struct map_node *end = map->nodes + map->node_count;
    for (struct map_node *node = map->nodes; node < end; node++)
        node->in_all_groups = route_is_member(&front->access, 0, node->id);
    struct roster roster;
    for (uint32_t i = 0; i < directory->count; i++) {
        if (directory->groups[i].prefix_size == 0 || !node_roster(front->node, directory->groups[i].number, &roster))
            continue;
        for (struct map_node *node = map->nodes; node < end; node++)
            node->in_all_groups = node->in_all_groups && roster_has(&roster, node->id, SEAT_MEMBER);
    }
}

/* ---- who can serve ---- */

static bool reaches_quorum(const struct front *front, const struct node_group_status *status)
{
    uint32_t members = node_can(front->node)->join_cluster && route_is_member(&front->access, 0, node_id(front->node));
    uint32_t reached = members;
    struct node_peer_status peer;
    for (uint32_t place = 0; node_peer_status(front->node, place, &peer); place++) {
        if (peer.client || !route_is_member(&front->access, 0, peer.node))
            continue;
        members++;
        reached += slot_map_reaches(front, &peer);
    }
    const struct protocol *protocol = group_protocol(status->spec);
    return reached >= (protocol->traits.quorum != NULL ? protocol->traits.quorum(members, status->spec->k) : 1);
}

static bool has_leader(const struct slot_map *map, const struct node_group_status *status)
{
    const struct map_node *leader = slot_map_node(map, status->member.orderer);
    return !status->spec->protocol->traits.needs_leader || (leader != NULL && leader->reached);
}

/* During an election this node stays in the map, because clients forget the nodes that are not in it, and could be
 * left with a single address. If it is in a minority, the majority is among the nodes that it does not reach. */
static void mark_usable(const struct front *front, struct slot_map *map, const struct node_group_status *status)
{
    map->nodes[0].usable = map->has_quorum && !status->adopting && belongs_in_map(front, map, map->nodes[0].id);
    for (struct map_node *node = map->nodes + 1; node < map->nodes + map->node_count; node++)
        node->usable = node->port != 0 && node->reached == map->has_quorum;
}

/* ---- the masters ---- */

/* The second lowest id: new members get higher ones, and the lowest often leads. */
static uint32_t choose_spare(const struct slot_map *map)
{
    uint32_t lowest = UINT32_MAX, second = UINT32_MAX, count = 0;
    for (const struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++) {
        if (!node->in_all_groups)
            continue;
        count++;
        if (node->id < second)
            second = node->id < lowest ? lowest : node->id;
        if (node->id < lowest)
            lowest = node->id;
    }
    return count >= SPARE_NODES_MIN ? second : 0;
}

static uint64_t merit(const struct slot_map *map, const struct map_node *node, uint32_t leader)
{
    bool may_serve = !node->self || map->serves;
    uint64_t reasons = 8U * node->in_all_groups + 4U * may_serve + 2U * (node->id != map->spare) + (node->id == leader);
    return reasons << 32 | (UINT32_MAX - node->id);
}

/* 0: no node is usable. */
static uint32_t best_usable(const struct slot_map *map, uint32_t leader)
{
    const struct map_node *best = NULL;
    for (const struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++)
        if (node->usable && !node->only_reads && (best == NULL || merit(map, node, leader) > merit(map, best, leader)))
            best = node;
    return best != NULL ? best->id : 0;
}

static uint32_t choose_main(struct slot_map *map, uint32_t leader)
{
    uint32_t main = best_usable(map, leader);
    if (map->serves && main == 0) {
        map->nodes[0].usable = true; /* it is no member, but the client can reach nobody else */
    } else if (!map->serves && (main == 0 || main == map->spare)) {
        /* A client that is sent to a dead node asks again. One that took the spare master for the main one would not.
         */
        for (struct map_node *node = map->nodes + 1; node < map->nodes + map->node_count; node++)
            node->usable = node->port != 0;
    }
    return best_usable(map, leader);
}

static void assign_slots(struct slot_map *map, uint32_t main)
{
    const struct map_node *spare = slot_map_node(map, map->spare);
    bool with_spare = spare != NULL && spare->usable && spare->id != main;
    for (struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++)
        node->master = main == 0 || (with_spare && node == spare) ? node->id : main;
    if (main != 0)
        map->ranges[map->range_count++] = (struct slot_range){0, SLOT_COUNT - (with_spare ? 2 : 1), main};
    if (with_spare)
        map->ranges[map->range_count++] = (struct slot_range){SLOT_COUNT - 1, SLOT_COUNT - 1, spare->id};
}

void slot_map_of(const struct connection *asker, struct slot_map *out)
{
    const struct front *front = asker->front;
    struct node_group_status status = {0};
    bool hosted = node_group_status(front->node, 0, &status);
    bool names_members = node_can(front->node)->trust_one_member;
    memset(out, 0, offsetof(struct slot_map, nodes)); /* the arrays are large, and mostly unused */
    out->epoch = status.member.term;
    out->by_shards = names_members && directory_is_sharded(node_directory(front->node));
    out->nodes[out->node_count++] = own_node(asker, out, &status);
    out->has_quorum = hosted && reaches_quorum(front, &status);
    if (!names_members) {
        out->serves = out->nodes[0].usable = out->has_quorum;
        assign_slots(out, out->serves ? out->nodes[0].id : 0);
        return;
    }
    struct node_peer_status peer;
    for (uint32_t place = 0; out->node_count < SLOT_MAP_NODES_MAX && node_peer_status(front->node, place, &peer);
         place++)
        if (!peer.client && belongs_in_map(front, out, peer.node))
            out->nodes[out->node_count++] = peer_node(asker, out, &peer);
    out->serves = out->has_quorum && has_leader(out, &status) && !status.adopting;
    mark_usable(front, out, &status);
    out->nodes[0].usable |= out->node_count == 1; /* the clients of a cluster of one can only wait for it */
    if (out->by_shards) {
        slot_map_assign_shards(front, out);
        return;
    }
    find_who_is_in_all_groups(front, out);
    if (cluster_mode_of(asker) == CLIENT_MODE_CLUSTER)
        out->spare = choose_spare(out);
    assign_slots(out, choose_main(out, status.member.orderer));
}

/* ---- looking things up ---- */

const struct map_node *slot_map_node(const struct slot_map *map, uint32_t id)
{
    for (const struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++)
        if (node->id == id)
            return node;
    return NULL;
}

const struct map_node *slot_map_owner(const struct slot_map *map, uint32_t slot)
{
    for (const struct slot_range *range = map->ranges; range < map->ranges + map->range_count; range++)
        if (slot >= range->first && slot <= range->last)
            return slot_map_node(map, range->master);
    return NULL;
}

const struct slot_range *slot_map_range_of(const struct slot_map *map, uint32_t master)
{
    for (const struct slot_range *range = map->ranges; range < map->ranges + map->range_count; range++)
        if (range->master == master)
            return range;
    return NULL;
}

const struct map_node *slot_map_redirect(const struct connection *asker, const struct slot_map *map, uint32_t group,
                                         uint32_t slot)
{
    const struct access *access = &asker->front->access;
    const struct map_node *owner = slot_map_owner(map, slot);
    if (owner != NULL && !owner->self && route_is_member(access, group, owner->id))
        return owner->reached ? owner : NULL;
    for (const struct map_node *node = map->nodes + 1; node < map->nodes + map->node_count; node++)
        if (node->reached && node->port != 0 && route_is_member(access, group, node->id))
            return node;
    return NULL;
}

/* Clients take everything before the last colon for the host, so an IPv6 address has no brackets. */
const char *slot_map_moved(struct front *front, uint32_t slot, const struct map_node *to)
{
    buffer_clear(&front->text);
    front_print(&front->text, "MOVED %u %.*s:%u", slot, (int)to->host.size, (const char *)to->host.data, to->port);
    return front_error_text(front);
}
