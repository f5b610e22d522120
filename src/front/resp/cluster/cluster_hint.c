/* Hints: a MOVED that makes a client load the slot map again, although this node could have served the command.
 *
 * Clients of Redis Cluster rely on MOVED to learn of a failover. Without it, phpredis would try a dead master before
 * each command, ioredis would be left without any master, and node-redis would stay with a node that is cut off. But
 * every node serves every key, and ordinary clients rely on that. So only a connection that shows signs of an outdated
 * map gets a hint, and only one for each change among the nodes, unless this node is cut off.
 *
 * In a sharded cluster a client with an outdated map would go on sending commands the long way. So after a shard has
 * got another leader, the connections in cluster mode that are older than the change are redirected for a moment. */
#include "base/time.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/cluster/cluster_state.h"
#include "front/resp/core/topology/slot_map.h"
#include "front/resp/cluster/front_referral.h"
#include "node/node_balance.h"
#include "node/shard/shard_leaders.h"
#include "service/directory/directory_transfers.h"

/* One MOVED is too few: redis-py changes only that slot, and loads the map after five or ten. */
static const int64_t REDIRECTING_NS = 2 * NS_PER_S;

/* In mode `both` this is the only kind of cluster client that a node can recognise by its connection. */
static bool is_ioredis(const struct connection *connection)
{
    return client_wishes_of(connection)->library_name != NULL &&
           strncmp(client_wishes_of(connection)->library_name, "ioredis", strlen("ioredis")) == 0;
}

void cluster_note_map_read(const struct connection *connection)
{
    if (cluster_mode_of(connection) == CLIENT_MODE_BOTH && is_ioredis(connection))
        front_refer(connection, REFERRAL_SLOTS);
}

/* The ordinary client of ioredis can send READONLY too, and cannot follow a MOVED. It never asks for the map. */
static bool may_have_map(const struct connection *connection)
{
    enum client_mode mode = cluster_mode_of(connection);
    return mode == CLIENT_MODE_CLUSTER ||
           (mode == CLIENT_MODE_BOTH &&
            node_was_referred(connection->front->node, front_machine_of(connection), REFERRAL_SLOTS));
}

/* Cluster clients send READONLY to the nodes that they take for replicas. */
static bool takes_node_for_replica(const struct connection *connection)
{
    enum client_mode mode = cluster_mode_of(connection);
    return connection->readonly &&
           (mode == CLIENT_MODE_CLUSTER || (mode == CLIENT_MODE_BOTH && is_ioredis(connection)));
}

void cluster_review(struct connection *connection)
{
    if (takes_node_for_replica(connection) || cluster_shows_no_keys(connection))
        connection_lack(connection, LACKS_HINT);
}

void cluster_note_failure(struct connection *connection)
{
    if (cluster_mode_of(connection) == CLIENT_MODE_CLUSTER)
        connection_lack(connection, LACKS_HINT);
}

void cluster_follow_leaders(struct front *front, int64_t since_ns)
{
    int64_t changed_ns = node_shard_leader_changed_ns(front->node);
    for (uint32_t place = 0; changed_ns != 0 && changed_ns >= since_ns && place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        if (connection != NULL && connection->created_ns <= changed_ns &&
            cluster_mode_of(connection) == CLIENT_MODE_CLUSTER)
            connection_lack(connection, LACKS_HINT);
    }
}

struct change {
    int64_t at_ns; /* when a node last connected, or was last heard before it went missing */
    bool missing;
};

static struct change last_change(const struct front *front)
{
    struct change change = {0};
    struct node_peer_status peer;
    for (uint32_t place = 0; node_peer_status(front->node, place, &peer); place++) {
        bool reached = slot_map_reaches(front, &peer);
        int64_t at_ns = reached ? peer.connected_ns : peer.last_heard_ns + 1;
        change.missing |= !peer.client && !reached;
        if (!peer.client && at_ns > change.at_ns)
            change.at_ns = at_ns;
    }
    return change;
}

/* In a transaction or a pipeline, later commands would overtake the redirected one. A connection's first command gets
 * no hint either: a client that has just connected has a fresh map, or none at all. */
static bool may_be_redirected(const struct front_call *call)
{
    struct connection *connection = call->connection;
    uint64_t before = cluster_client_of(connection)->bytes_at_last_key;
    cluster_client_of(connection)->bytes_at_last_key = connection->bytes_in & INT64_MAX;
    bool alone = connection_unanswered(connection) == 0 && connection->parser.rest.size == 0 &&
                 connection->bytes_in - before == call->words.size;
    return alone && before != 0 && !front_multi_open(connection) && front_watch_count(connection) == 0 &&
           connection->coordinator == NULL && !connection->silent && connection->silent_next == 0;
}

/* Is the connection to be redirected to the shards' leaders now? That time begins with its first command after the
 * change, since it may have been idle. When it is over, the connection's commands take the fast path again. */
static bool follows_leaders(struct connection *connection)
{
    const struct front *front = connection->front;
    int64_t changed_ns = node_shard_leader_changed_ns(front->node);
    if (changed_ns == 0 || changed_ns < connection->created_ns || connection->readonly ||
        cluster_mode_of(connection) != CLIENT_MODE_CLUSTER)
        return false;
    if (cluster_client_of(connection)->hinted_ns >= changed_ns &&
        front->now_ns - cluster_client_of(connection)->hinted_ns < REDIRECTING_NS)
        return true;
    struct slot_map map;
    slot_map_of(connection, &map);
    if (!map.has_quorum)
        return false;
    if (cluster_client_of(connection)->hinted_ns >= changed_ns) {
        connection->lacks &= (uint8_t)~LACKS_HINT;
        return false;
    }
    cluster_client_of(connection)->hinted_ns = front->now_ns;
    return true;
}

/* A node that only stands in for a leader is not named, because it might send the client back. */
static const char *moved_to_leader(const struct front_call *call, uint32_t slot)
{
    struct node *node = call->front->node;
    uint32_t leader = node_group_leader(node, directory_listed_owner(node_directory(node), slot));
    if (leader == node_id(node))
        return NULL;
    struct slot_map map;
    slot_map_of(call->connection, &map);
    const struct map_node *owner = slot_map_owner(&map, slot);
    return owner != NULL && owner->id == leader && owner->reached ? slot_map_moved(call->front, slot, owner) : NULL;
}

const char *cluster_hint(const struct front_call *call)
{
    struct connection *connection = call->connection;
    const struct command_spec *spec = call->spec;
    bool has_key = spec->kind != COMMAND_FRONT && spec->first_key > 0 && (uint32_t)spec->first_key < call->words.count;
    bool to_leaders = has_key && follows_leaders(connection);
    if (!has_key || !may_be_redirected(call) || !may_have_map(connection))
        return NULL;
    if (to_leaders)
        return moved_to_leader(call, slot_of_key(call_argument(call, (uint32_t)spec->first_key)));
    struct change change = last_change(call->front);
    /* With all nodes back, the map may still be outdated. That shows where a right map would never send the command. */
    bool is_misrouted = connection->readonly ? spec->kind == COMMAND_UPDATE : is_ioredis(connection);
    if (change.at_ns <= cluster_client_of(connection)->hinted_ns || !(change.missing || is_misrouted))
        return NULL;
    struct slot_map map;
    slot_map_of(connection, &map);
    uint32_t slot = slot_of_key(call_argument(call, (uint32_t)spec->first_key));
    const struct map_node *owner = slot_map_owner(&map, slot);
    if (slot == SLOT_COUNT - 1) /* the spare master has no replicas, so phpredis would crash (cluster_describe.c) */
        return NULL;
    if (owner == NULL || owner->self || (map.has_quorum && !map.serves)) /* the last: an election will soon change it */
        return NULL;
    bool is_cut_off = !map.has_quorum && cluster_mode_of(connection) == CLIENT_MODE_CLUSTER;
    if (is_cut_off || takes_node_for_replica(connection) || cluster_shows_no_keys(connection)) {
        /* A client may come back from a node that has not noticed the partition yet. This node could only fail its
         * commands, so it keeps sending it away: 1 is earlier than any change. */
        cluster_client_of(connection)->hinted_ns = is_cut_off && !connection->readonly ? 1 : change.at_ns;
        return slot_map_moved(call->front, slot, owner);
    }
    connection->lacks &= (uint8_t)~LACKS_HINT; /* the failure that it met is over */
    return NULL;
}
