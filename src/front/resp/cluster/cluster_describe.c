/* The subcommands of CLUSTER that describe the map from slots to nodes (slot_map.h), in the forms of Valkey 9.1. */
#include <stdio.h>

#include "base/time.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/cluster/cluster_state.h"
#include "front/resp/core/topology/slot_map.h"
#include "front/resp/core/front_text.h"
#include "node/node_members.h"

enum { NAME_SIZE = 40 };

struct name {
    char text[NAME_SIZE + 1];
};

static struct name node_name(uint32_t id)
{
    struct name name;
    snprintf(name.text, sizeof name.text, "%040x", id);
    return name;
}

/* A shard keeps its name when it gets another master. */
static struct name shard_name(const struct slot_map *map, uint32_t master)
{
    const struct slot_range *range = slot_map_range_of(map, master);
    struct name name;
    snprintf(name.text, sizeof name.text, "f%039x", range != NULL ? range->first : 0);
    return name;
}

static void reply_text(struct buffer *reply, const char *text)
{
    (void)reply_bulk(reply, span_string(text));
}

static void reply_text_pair(struct buffer *reply, const char *name, const char *text)
{
    reply_text(reply, name);
    reply_text(reply, text);
}

static void reply_number_pair(struct buffer *reply, const char *name, int64_t number)
{
    reply_text(reply, name);
    (void)reply_integer(reply, number);
}

/* False: the connection's mode refuses the command, and `reply` has the error. */
static bool read_map(const struct front_call *call, struct slot_map *map, struct buffer *reply)
{
    if (cluster_refuses(call, reply))
        return false;
    slot_map_of(call->connection, map);
    return true;
}

/* The same for clients that route by the reply. An error makes them ask the next node, which an empty map would not.
 * redis-py 4 cuts off the error's first word and then looks for it in the rest, so that word comes twice. */
static bool read_routes(const struct front_call *call, struct slot_map *map, struct buffer *reply)
{
    if (!read_map(call, map, reply))
        return false;
    cluster_note_map_read(call->connection);
    if (map->range_count == 0)
        (void)reply_error(reply, "CLUSTERDOWN this node can only answer CLUSTERDOWN now, and knows no address of "
                                 "another that you could use; ask another node");
    return map->range_count > 0;
}

/* Only cluster mode tells of nodes that have failed. */
static bool is_listed(const struct front_call *call, const struct map_node *node)
{
    return node->usable || (node->port != 0 && cluster_mode_of(call->connection) == CLIENT_MODE_CLUSTER);
}

static bool has_failed(const struct map_node *node)
{
    return !node->reached && !node->usable;
}

static int64_t wall_ms(const struct front *front, int64_t monotone_ns)
{
    return (front->wall_ns - (front->now_ns - monotone_ns)) / NS_PER_MS;
}

static uint32_t count_ranges(const struct slot_map *map, uint32_t master)
{
    uint32_t count = 0;
    for (const struct slot_range *range = map->ranges; range < map->ranges + map->range_count; range++)
        count += range->master == master;
    return count;
}

static uint32_t count_masters(const struct slot_map *map)
{
    uint32_t count = 0;
    for (const struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++)
        count += slot_map_range_of(map, node->id) != NULL;
    return count;
}

/* ---- SLOTS and SHARDS ---- */

/* The master first, then those of its replicas that are usable, or else listed. Returns how many they are. */
static uint32_t shard_nodes(const struct front_call *call, const struct slot_map *map, uint32_t master,
                            bool only_usable, const struct map_node *out[SLOT_MAP_NODES_MAX])
{
    uint32_t count = 0;
    out[count++] = slot_map_node(map, master);
    for (const struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++)
        if (node->master == master && node->id != master && (only_usable ? node->usable : is_listed(call, node)))
            out[count++] = node;
    return count;
}

/* phpredis gives no name. It opens a connection only to send this command, in capitals, after AUTH if it must. */
static bool looks_like_phpredis(const struct connection *connection)
{
    return connection->commands <= (front_has_password(connection->front) ? 1 : 0) && connection->last_upper &&
           !connection->resp3 && client_wishes_of(connection)->library_name == NULL && connection->name == NULL;
}

static bool has_sent_a_client_away(const struct front *front)
{
    for (uint32_t place = 0; place < front->place_count; place++) {
        const struct connection *connection = front->places[place].connection;
        if (connection != NULL && cluster_client_of(connection)->hinted_ns != 0 &&
            client_wishes_of(connection)->library_name == NULL)
            return true;
    }
    return false;
}

/* phpredis loads the map again only when a MOVED names a replica that it knows. Otherwise it keeps the old master
 * beside the new one, and counts keys twice. So it is told of the replicas that are down, too, and that includes this
 * node if it has just sent such a client away. Version 5 even crashes at that MOVED if the master had no replica, so
 * the spare master stands in if there is none. */
static uint32_t add_replicas_for_phpredis(const struct front *front, const struct slot_map *map,
                                          const struct map_node *nodes[SLOT_MAP_NODES_MAX], uint32_t count)
{
    for (const struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++)
        if (!node->usable && node->port != 0 && node->id != map->spare &&
            (!node->self || has_sent_a_client_away(front)))
            nodes[count++] = node;
    if (count == 1 && map->range_count > 1)
        nodes[count++] = slot_map_node(map, map->spare);
    return count;
}

void cluster_slots(struct front_call *call, struct buffer *reply)
{
    struct slot_map map;
    if (!read_routes(call, &map, reply))
        return;
    (void)reply_array(reply, map.range_count);
    for (const struct slot_range *range = map.ranges; range < map.ranges + map.range_count; range++) {
        const struct map_node *nodes[SLOT_MAP_NODES_MAX];
        uint32_t count = shard_nodes(call, &map, range->master, true, nodes);
        if (range == map.ranges && map.spare != 0 && looks_like_phpredis(call->connection))
            count = add_replicas_for_phpredis(call->front, &map, nodes, count);
        (void)reply_array(reply, 2 + count);
        (void)reply_integer(reply, range->first);
        (void)reply_integer(reply, range->last);
        for (uint32_t i = 0; i < count; i++) {
            struct name name = node_name(nodes[i]->id);
            (void)reply_array(reply, 4);
            (void)reply_bulk(reply, nodes[i]->host);
            (void)reply_integer(reply, nodes[i]->port);
            reply_text(reply, name.text);
            (void)reply_map(reply, 0);
        }
    }
}

static void reply_shard_node(const struct front_call *call, const struct map_node *node, struct buffer *reply)
{
    struct name name = node_name(node->id);
    /* Clients of a cluster expect the offset, also where this node does not know it. */
    bool with_offset = node->followed || cluster_mode_of(call->connection) == CLIENT_MODE_CLUSTER;
    (void)reply_map(reply, with_offset ? 7 : 6);
    reply_text_pair(reply, "id", name.text);
    reply_number_pair(reply, call->connection->tls ? "tls-port" : "port", node->port);
    reply_text(reply, "ip");
    (void)reply_bulk(reply, node->host);
    reply_text(reply, "endpoint");
    (void)reply_bulk(reply, node->host);
    reply_text_pair(reply, "role", map_node_is_master(node) ? "master" : "replica");
    if (with_offset)
        reply_number_pair(reply, "replication-offset", (int64_t)node->stored_index);
    reply_text_pair(reply, "health", node->usable ? "online" : has_failed(node) ? "fail" : "loading");
}

static void reply_ranges(const struct slot_map *map, uint32_t master, struct buffer *reply)
{
    (void)reply_array(reply, 2 * (uint64_t)count_ranges(map, master));
    for (const struct slot_range *range = map->ranges; range < map->ranges + map->range_count; range++) {
        if (range->master != master)
            continue;
        (void)reply_integer(reply, range->first);
        (void)reply_integer(reply, range->last);
    }
}

/* Redis' form, without Valkey's third field: some clients refuse fields that they do not know. To Redis a shard is a
 * master with all its ranges. */
void cluster_shards(struct front_call *call, struct buffer *reply)
{
    struct slot_map map;
    if (!read_routes(call, &map, reply))
        return;
    (void)reply_array(reply, count_masters(&map));
    for (const struct slot_range *range = map.ranges; range < map.ranges + map.range_count; range++) {
        if (range != slot_map_range_of(&map, range->master))
            continue;
        const struct map_node *nodes[SLOT_MAP_NODES_MAX];
        uint32_t count = shard_nodes(call, &map, range->master, false, nodes);
        (void)reply_map(reply, 2);
        reply_text(reply, "slots");
        reply_ranges(&map, range->master, reply);
        reply_text(reply, "nodes");
        (void)reply_array(reply, count);
        for (uint32_t i = 0; i < count; i++)
            reply_shard_node(call, nodes[i], reply);
    }
}

/* ---- NODES and REPLICAS ---- */

/* The port on which it listens for other nodes; 0: it is not known. */
static uint32_t bus_port(const struct front *front, uint32_t id)
{
    struct cluster_node node;
    struct span host, port;
    uint64_t number;
    front_split_address(span_string(node_cluster_node(front->node, id, &node) ? node.seat.address : ""), &host, &port);
    return front_number(port, &number) ? (uint32_t)number : 0;
}

/* Two masters must not have the same epoch, so the spare master has 0, and the leaders of shards have their ids. */
static unsigned long long epoch_of(const struct slot_map *map, const struct map_node *node)
{
    if (map->by_shards)
        return node->master;
    return map->range_count > 0 && node->master == map->ranges[0].master ? map->epoch : 0;
}

/* Its line of CLUSTER NODES, without the end. */
static void print_node(const struct front *front, const struct slot_map *map, const struct map_node *node,
                       struct buffer *out)
{
    struct name name = node_name(node->id), master = node_name(node->master);
    bool is_master = map_node_is_master(node);
    const char *trouble = has_failed(node) ? ",fail" : !node->reached ? ",fail?" : !node->usable ? ",nofailover" : "";
    front_print(out, "%s %.*s:%u@%u %s%s%s %s 0 %lld %llu %s", name.text, (int)node->host.size,
                (const char *)node->host.data, node->port, bus_port(front, node->id), node->self ? "myself," : "",
                is_master ? "master" : "slave", trouble, is_master ? "-" : master.text,
                node->self ? 0 : (long long)wall_ms(front, node->heard_ns), epoch_of(map, node),
                node->reached ? "connected" : "disconnected");
    for (const struct slot_range *range = map->ranges; range < map->ranges + map->range_count; range++) {
        if (range->master == node->id)
            front_print(out, " %u", range->first);
        if (range->master == node->id && range->last > range->first)
            front_print(out, "-%u", range->last);
    }
}

void cluster_nodes(struct front_call *call, struct buffer *reply)
{
    struct slot_map map;
    if (!read_map(call, &map, reply))
        return;
    struct buffer *text = &call->front->text;
    buffer_clear(text);
    for (const struct map_node *node = map.nodes; node < map.nodes + map.node_count; node++) {
        if (!is_listed(call, node))
            continue;
        print_node(call->front, &map, node, text);
        front_print(text, "\n");
    }
    (void)reply_verbatim(reply, buffer_span(text));
}

/* The node that the command's argument names. NULL: `reply` has the error. */
static const struct map_node *named_node(const struct front_call *call, struct slot_map *map, struct buffer *reply)
{
    if (!read_map(call, map, reply))
        return NULL;
    struct span asked = call_argument(call, 2);
    for (const struct map_node *node = map->nodes; node < map->nodes + map->node_count; node++) {
        struct name name = node_name(node->id);
        if (span_equal(asked, span_string(name.text)))
            return node;
    }
    struct buffer *text = &call->front->text;
    buffer_clear(text);
    front_print(text, "ERR Unknown node %.*s", (int)(asked.size < 128 ? asked.size : 128), (const char *)asked.data);
    (void)resp_error_write(reply, buffer_span(text));
    return NULL;
}

void cluster_replicas(struct front_call *call, struct buffer *reply)
{
    struct slot_map map;
    const struct map_node *master = named_node(call, &map, reply), *nodes[SLOT_MAP_NODES_MAX];
    if (master == NULL)
        return;
    if (!map_node_is_master(master)) {
        (void)reply_error(reply, "ERR The specified node is not a master");
        return;
    }
    uint32_t count = shard_nodes(call, &map, master->id, false, nodes);
    (void)reply_array(reply, count - 1);
    for (uint32_t i = 1; i < count; i++) {
        buffer_clear(&call->front->text);
        print_node(call->front, &map, nodes[i], &call->front->text);
        (void)reply_bulk(reply, buffer_span(&call->front->text));
    }
}

/* Nodes send each other no such reports, so only this node's own opinion counts. */
void cluster_count_failure_reports(struct front_call *call, struct buffer *reply)
{
    struct slot_map map;
    const struct map_node *node = named_node(call, &map, reply);
    if (node != NULL)
        (void)reply_integer(reply, !node->reached);
}

/* ---- the rest ---- */

void cluster_info(struct front_call *call, struct buffer *reply)
{
    struct slot_map map;
    if (!read_map(call, &map, reply))
        return;
    uint32_t known = 0, suspected = 0, failed = 0, assigned = map.range_count > 0 ? SLOT_COUNT : 0;
    for (const struct map_node *node = map.nodes; node < map.nodes + map.node_count; node++) {
        known += is_listed(call, node);
        suspected += node->usable && !node->reached;
        failed += is_listed(call, node) && has_failed(node);
    }
    struct buffer *text = &call->front->text;
    buffer_clear(text);
    front_print(text,
                "cluster_state:%s\r\ncluster_slots_assigned:%u\r\ncluster_slots_ok:%u\r\ncluster_slots_pfail:0\r\n"
                "cluster_slots_fail:%u\r\ncluster_nodes_pfail:%u\r\ncluster_nodes_fail:%u\r\n",
                map.serves ? "ok" : "fail", assigned, map.serves ? assigned : 0, map.serves ? 0 : assigned, suspected,
                failed);
    front_print(text, "cluster_known_nodes:%u\r\ncluster_size:%u\r\n", known, count_masters(&map));
    front_print(text, "cluster_current_epoch:%llu\r\ncluster_my_epoch:%llu\r\n", (unsigned long long)map.epoch,
                epoch_of(&map, &map.nodes[0]));
    const struct node_counters *counters = node_counters(call->front->node);
    front_print(text, "cluster_stats_messages_sent:%llu\r\ncluster_stats_messages_received:%llu\r\n",
                (unsigned long long)counters->messages_out, (unsigned long long)counters->messages_in);
    (void)reply_verbatim(reply, buffer_span(text));
}

static void reply_link(const struct front *front, const struct node_peer_status *peer, bool outgoing,
                       struct buffer *reply)
{
    struct name name = node_name(peer->node);
    int64_t unsent = outgoing ? (int64_t)peer->output_bytes : 0;
    (void)reply_map(reply, 6);
    reply_text_pair(reply, "direction", outgoing ? "to" : "from");
    reply_text_pair(reply, "node", name.text);
    reply_number_pair(reply, "create-time", wall_ms(front, peer->connected_ns));
    reply_text_pair(reply, "events", unsent > 0 ? "rw" : "r");
    reply_number_pair(reply, "send-buffer-allocated", unsent);
    reply_number_pair(reply, "send-buffer-used", unsent);
}

/* Two nodes share one connection, which is listed once for each direction. */
void cluster_links(struct front_call *call, struct buffer *reply)
{
    struct slot_map map;
    if (!read_map(call, &map, reply))
        return;
    struct node_peer_status peers[SLOT_MAP_NODES_MAX], peer;
    uint32_t count = 0;
    for (uint32_t place = 0; node_peer_status(call->front->node, place, &peer); place++)
        if (peer.connected && slot_map_node(&map, peer.node) != NULL)
            peers[count++] = peer;
    (void)reply_array(reply, 2 * (uint64_t)count);
    for (uint32_t i = 0; i < count; i++) {
        reply_link(call->front, &peers[i], true, reply);
        reply_link(call->front, &peers[i], false, reply);
    }
}

void cluster_keyslot(struct front_call *call, struct buffer *reply)
{
    if (!cluster_refuses(call, reply))
        (void)reply_integer(reply, slot_of_key(call_argument(call, 2)));
}

void cluster_myid(struct front_call *call, struct buffer *reply)
{
    struct name name = node_name(node_id(call->front->node));
    if (!cluster_refuses(call, reply))
        reply_text(reply, name.text);
}

void cluster_myshardid(struct front_call *call, struct buffer *reply)
{
    struct slot_map map;
    if (!read_map(call, &map, reply))
        return;
    struct name name = shard_name(&map, map.nodes[0].master);
    reply_text(reply, name.text);
}

/* Slots change their owner without any keys being moved. */
void cluster_getslotmigrations(struct front_call *call, struct buffer *reply)
{
    if (!cluster_refuses(call, reply))
        (void)reply_array(reply, 0);
}

/* ASKING and CLUSTER SAVECONFIG have nothing to do: any node serves any slot, and the members are always on disk. */
void cluster_ok(struct front_call *call, struct buffer *reply)
{
    if (!cluster_refuses(call, reply))
        (void)reply_simple(reply, "OK");
}

void cluster_help(struct front_call *call, struct buffer *reply)
{
    if (!cluster_refuses(call, reply))
        front_help(call, reply);
}
