/* A connection's mode (client_mode.h), and what it changes outside of CLUSTER. */
#include "base/number.h"
#include "base/time.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/cluster/cluster_state.h"
#include "front/resp/core/topology/slot_map.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/topology/front_copies.h"

/* The port follows from the socket's address, so a connection keeps its mode through a handover. */
void cluster_accept(struct connection *connection)
{
    uint32_t cluster_port = connection->front->options.cluster_port;
    if (cluster_port != 0) {
        struct span host, port;
        uint64_t number;
        front_split_address(span_string(connection->local), &host, &port);
        connection->at_cluster_port = front_number(port, &number) && number == cluster_port;
    }
    cluster_review(connection);
}

const char *cluster_mode_word(const struct connection *connection)
{
    return cluster_mode_of(connection) == CLIENT_MODE_CLUSTER ? "cluster" : "standalone";
}

/* ---- refusals ---- */

static const char DISABLED[] = "ERR This instance has cluster support disabled";

/* In mode `both`, ordinary clients send CLUSTER NODES to find out where they are. If it succeeded, they would refuse
 * commands over several slots. */
bool cluster_refuses(const struct front_call *call, struct buffer *reply)
{
    enum client_mode mode = cluster_mode_of(call->connection);
    bool refused = mode == CLIENT_MODE_STANDALONE || (mode == CLIENT_MODE_BOTH && call->spec->op == OP_CLUSTER_NODES);
    if (refused)
        (void)reply_error(reply, DISABLED);
    return refused;
}

void cluster_explain_unknown(const struct front_call *call, struct buffer *error)
{
    static const char SLOTS[] = "lockstep assigns the slots itself";
    static const char MEMBERS[] = "`lockstep member` adds and removes nodes";
    static const struct {
        const char *name, *reason;
    } refused[] = {
        {"ADDSLOTS", SLOTS},         {"ADDSLOTSRANGE", SLOTS},
        {"BUMPEPOCH", SLOTS},        {"CANCELSLOTMIGRATIONS", SLOTS},
        {"DELSLOTS", SLOTS},         {"DELSLOTSRANGE", SLOTS},
        {"FLUSHSLOT", SLOTS},        {"FLUSHSLOTS", SLOTS},
        {"MIGRATESLOTS", SLOTS},     {"MIGRATION", SLOTS},
        {"SET-CONFIG-EPOCH", SLOTS}, {"SETSLOT", SLOTS},
        {"SYNCSLOTS", SLOTS},        {"FORGET", MEMBERS},
        {"MEET", MEMBERS},           {"REPLICATE", MEMBERS},
        {"RESET", MEMBERS},          {"FAILOVER", "`lockstep leader` moves the leadership"},
    };
    if (call->words.count < 2 || !front_same(call_argument(call, 0), "cluster"))
        return;
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        if (!front_same(call_argument(call, 1), refused[i].name))
            continue;
        buffer_clear(error);
        if (cluster_mode_of(call->connection) == CLIENT_MODE_STANDALONE)
            (void)reply_error(error, DISABLED);
        else
            front_print(error, "-ERR CLUSTER %s is not supported: %s\r\n", refused[i].name, refused[i].reason);
    }
}

/* ---- INFO, CONFIG and ROLE ---- */

bool cluster_print_enabled(const struct connection *connection, struct buffer *out)
{
    front_print(out, "# Cluster\r\ncluster_enabled:%d\r\n", cluster_mode_of(connection) != CLIENT_MODE_STANDALONE);
    return true;
}

bool cluster_print_parameter(const struct connection *connection, const char *name, struct buffer *out)
{
    if (strcmp(name, "cluster-enabled") != 0)
        return false;
    front_print(out, "%s", cluster_mode_of(connection) != CLIENT_MODE_STANDALONE ? "yes" : "no");
    return true;
}

/* False: the connection is not in cluster mode, so this node calls itself a master whatever the map says. */
static bool roles_follow_map(const struct connection *connection, struct slot_map *map)
{
    if (cluster_mode_of(connection) != CLIENT_MODE_CLUSTER)
        return false;
    slot_map_of(connection, map);
    return true;
}

bool cluster_is_replica(const struct connection *connection)
{
    struct slot_map map;
    return roles_follow_map(connection, &map) && !map_node_is_master(&map.nodes[0]);
}

static bool is_own_replica(const struct slot_map *map, const struct map_node *node)
{
    return !node->self && node->usable && node->master == map->nodes[0].id;
}

static uint32_t own_replica_count(const struct slot_map *map)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < map->node_count; i++)
        count += is_own_replica(map, &map->nodes[i]);
    return count;
}

bool cluster_print_replication(const struct connection *connection, struct buffer *out)
{
    struct slot_map map;
    if (!roles_follow_map(connection, &map))
        return false;
    const struct map_node *master = slot_map_node(&map, map.nodes[0].master);
    unsigned long long offset = map.nodes[0].stored_index;
    front_print(out, "# Replication\r\nrole:%s\r\n", master->self ? "master" : "slave");
    if (!master->self)
        front_print(out,
                    "master_host:%.*s\r\nmaster_port:%u\r\nmaster_link_status:%s\r\nmaster_sync_in_progress:0\r\n"
                    "slave_repl_offset:%llu\r\nslave_read_only:0\r\n",
                    (int)master->host.size, (const char *)master->host.data, master->port, map.serves ? "up" : "down",
                    offset);
    uint32_t count = front_within_copies(connection->front, own_replica_count(&map)), number = 0;
    front_print(out, "connected_slaves:%u\r\n", count);
    for (const struct map_node *node = map.nodes; node < map.nodes + map.node_count; node++)
        if (number < count && is_own_replica(&map, node) && node->followed)
            front_print(out, "slave%u:ip=%.*s,port=%u,state=online,offset=%llu,lag=%lld\r\n", number++,
                        (int)node->host.size, (const char *)node->host.data, node->port,
                        (unsigned long long)node->stored_index,
                        (long long)((connection->front->now_ns - node->heard_ns) / NS_PER_S));
    front_print(out,
                "master_failover_state:no-failover\r\nmaster_repl_offset:%llu\r\nsecond_repl_offset:-1\r\n"
                "repl_backlog_active:0\r\n",
                offset);
    return true;
}

static void reply_digits(struct buffer *reply, uint64_t number)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    (void)reply_bulk(reply, span_of(digits, number_print_u64(digits, number)));
}

/* Only the leader knows how far the others are, so elsewhere no replicas are listed. */
static void reply_master_role(const struct slot_map *map, struct buffer *reply)
{
    const struct map_node *end = map->nodes + map->node_count;
    uint32_t count = 0;
    for (const struct map_node *node = map->nodes; node < end; node++)
        count += is_own_replica(map, node) && node->followed;
    (void)reply_array(reply, 3);
    (void)reply_bulk(reply, span_string("master"));
    (void)reply_integer(reply, (int64_t)map->nodes[0].stored_index);
    (void)reply_array(reply, count);
    for (const struct map_node *node = map->nodes; node < end; node++) {
        if (!is_own_replica(map, node) || !node->followed)
            continue;
        (void)reply_array(reply, 3);
        (void)reply_bulk(reply, node->host);
        reply_digits(reply, node->port);
        reply_digits(reply, node->stored_index);
    }
}

bool cluster_reply_role(const struct connection *connection, struct buffer *reply)
{
    struct slot_map map;
    if (!roles_follow_map(connection, &map))
        return false;
    const struct map_node *master = slot_map_node(&map, map.nodes[0].master);
    if (master->self) {
        reply_master_role(&map, reply);
        return true;
    }
    (void)reply_array(reply, 5);
    (void)reply_bulk(reply, span_string("slave"));
    (void)reply_bulk(reply, master->host);
    (void)reply_integer(reply, master->port);
    (void)reply_bulk(reply, span_string(map.serves ? "connected" : "connect"));
    (void)reply_integer(reply, (int64_t)map.nodes[0].stored_index);
    return true;
}
