/* CLUSTER: what clients of Redis Cluster ask before they send commands. To them the nodes are one shard that owns all
 * slots: the node that orders is its master, so that writes take the shortest way, and the others its replicas. All
 * nodes tell the same as long as they are connected, and each does whatever it is asked.
 *
 * CLUSTER NODES answers Redis' error. Clients that are none of a cluster ask it to find out where they are, and would
 * then refuse commands over several slots, which are allowed here; those of a cluster ask for SLOTS or SHARDS. */
#include "base/number.h"
#include "front/front_internal.h"
#include "front/front_text.h"

enum { SLOTS = 16384, NODE_NAME_SIZE = 40 };

/* CRC-16 of XMODEM: polynomial 0x1021, from 0. */
static uint32_t crc16(struct span bytes)
{
    uint32_t crc = 0;
    for (size_t i = 0; i < bytes.size; i++) {
        crc ^= (uint32_t)bytes.data[i] << 8;
        for (int bit = 0; bit < 8; bit++)
            crc = (crc << 1 ^ ((crc & 0x8000) != 0 ? 0x1021U : 0)) & 0xffff;
    }
    return crc;
}

/* What stands between the first { and the next } decides alone, if it is anything. */
uint32_t front_key_slot(struct span key)
{
    const uint8_t *open = key.size > 0 ? memchr(key.data, '{', key.size) : NULL;
    if (open != NULL) {
        const uint8_t *tag = open + 1;
        const uint8_t *close = memchr(tag, '}', key.size - (size_t)(tag - key.data));
        if (close != NULL && close > tag)
            key = span_of(tag, (size_t)(close - tag));
    }
    return crc16(key) % SLOTS;
}

/* ---- the nodes ---- */

static struct front_member myself(const struct front_call *call)
{
    const struct front *front = call->front;
    struct front_member self = {.node = node_id(front->node), .connected = true, .followed = true};
    front_split_address(front_own_address(call->connection), &self.host, &self.port);
    self.host = front_host_for(call->connection, self.host);
    if (self.port.size == 0)
        front_split_address(span_string(call->connection->local), &self.host, &self.port);
    struct node_group_status status;
    if (node_group_status(front->node, 0, &status))
        self.stored_index = status.member.last_index;
    return self;
}

/* The next node that clients can use, this one first; from *place 0 on. A gateway names nobody else: its clients must
 * not believe a single member. A learner names itself only when it knows nobody else. */
static bool next_node(const struct front_call *call, uint32_t *place, struct front_member *out)
{
    if (*place == 0) {
        *place = 1;
        *out = myself(call);
        if (route_is_gateway(&call->front->access) || route_is_member(&call->front->access, 0, out->node) ||
            front_member_address(call->connection, 0).size == 0)
            return true;
    }
    uint32_t at = *place - 1;
    bool found = false;
    while (!found && !route_is_gateway(&call->front->access) && front_member_next(call->front, &at, out))
        found = out->connected && front_member_port(call->connection, out).size > 0;
    if (found) {
        out->host = front_host_for(call->connection, out->host);
        out->port = front_member_port(call->connection, out);
    }
    *place = at + 1;
    return found;
}

/* Who orders, or while that is nobody who can be used, the lowest number. */
static struct front_member master_of(const struct front_call *call, uint32_t *count)
{
    struct node_group_status status = {0};
    (void)node_group_status(call->front->node, 0, &status);
    struct front_member node, master = {.node = UINT32_MAX};
    *count = 0;
    for (uint32_t place = 0; next_node(call, &place, &node); ++*count) {
        bool orders = node.node == status.member.orderer, ordered = master.node == status.member.orderer;
        if (orders || (!ordered && node.node < master.node))
            master = node;
    }
    return master;
}

static struct span name_of(uint32_t node, char out[NODE_NAME_SIZE])
{
    static const char digits[] = "0123456789abcdef";
    for (int i = NODE_NAME_SIZE - 1; i >= 0; i--, node >>= 4)
        out[i] = digits[node & 15];
    return span_of(out, NODE_NAME_SIZE);
}

static void reply_text(struct buffer *reply, const char *text)
{
    (void)reply_bulk(reply, span_string(text));
}

static void reply_port(struct buffer *reply, const struct front_member *node)
{
    int64_t port = 0;
    (void)number_parse_i64(node->port, &port);
    (void)reply_integer(reply, port);
}

/* ---- the answers ---- */

static void reply_slot_node(struct buffer *reply, const struct front_member *node)
{
    char name[NODE_NAME_SIZE];
    (void)reply_array(reply, 4);
    (void)reply_bulk(reply, node->host);
    reply_port(reply, node);
    (void)reply_bulk(reply, name_of(node->node, name));
    (void)reply_array(reply, 0);
}

void front_cluster_slots(struct front_call *call, struct buffer *reply)
{
    uint32_t count;
    struct front_member node, master = master_of(call, &count);
    (void)reply_array(reply, 1);
    (void)reply_array(reply, 2 + count);
    (void)reply_integer(reply, 0);
    (void)reply_integer(reply, SLOTS - 1);
    reply_slot_node(reply, &master);
    for (uint32_t place = 0; next_node(call, &place, &node);)
        if (node.node != master.node)
            reply_slot_node(reply, &node);
}

static void reply_shard_node(struct buffer *reply, const struct front_member *node, bool master, bool tls)
{
    char name[NODE_NAME_SIZE];
    (void)reply_map(reply, node->followed ? 7 : 6);
    reply_text(reply, "id");
    (void)reply_bulk(reply, name_of(node->node, name));
    reply_text(reply, tls ? "tls-port" : "port");
    reply_port(reply, node);
    reply_text(reply, "ip");
    (void)reply_bulk(reply, node->host);
    reply_text(reply, "endpoint");
    (void)reply_bulk(reply, node->host);
    reply_text(reply, "role");
    reply_text(reply, master ? "master" : "replica");
    if (node->followed) {
        reply_text(reply, "replication-offset");
        (void)reply_integer(reply, (int64_t)node->stored_index);
    }
    reply_text(reply, "health");
    reply_text(reply, "online");
}

void front_cluster_shards(struct front_call *call, struct buffer *reply)
{
    uint32_t count;
    struct front_member node, master = master_of(call, &count);
    (void)reply_array(reply, 1);
    (void)reply_map(reply, 2);
    reply_text(reply, "slots");
    (void)reply_array(reply, 2);
    (void)reply_integer(reply, 0);
    (void)reply_integer(reply, SLOTS - 1);
    reply_text(reply, "nodes");
    (void)reply_array(reply, count);
    reply_shard_node(reply, &master, true, call->connection->tls);
    for (uint32_t place = 0; next_node(call, &place, &node);)
        if (node.node != master.node)
            reply_shard_node(reply, &node, false, call->connection->tls);
}

void front_cluster_info(struct front_call *call, struct buffer *reply)
{
    struct node_group_status status = {0};
    (void)node_group_status(call->front->node, 0, &status);
    bool needs_orderer = status.spec != NULL && status.spec->protocol->traits.needs_leader;
    bool serves = !needs_orderer || status.member.orderer != 0;
    uint32_t count;
    (void)master_of(call, &count);
    struct buffer *text = &call->front->text;
    buffer_clear(text);
    front_print(text,
                "cluster_state:%s\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%d\r\ncluster_slots_pfail:0\r\n"
                "cluster_slots_fail:%d\r\ncluster_known_nodes:%u\r\ncluster_size:1\r\n",
                serves ? "ok" : "fail", SLOTS, serves ? SLOTS : 0, serves ? 0 : SLOTS, count);
    front_print(text, "cluster_current_epoch:%llu\r\ncluster_my_epoch:%llu\r\n", (unsigned long long)status.member.term,
                (unsigned long long)status.member.term);
    (void)reply_verbatim(reply, buffer_span(text));
}

void front_cluster_keyslot(struct front_call *call, struct buffer *reply)
{
    (void)reply_integer(reply, front_key_slot(call_argument(call, 2)));
}

void front_cluster_myid(struct front_call *call, struct buffer *reply)
{
    char name[NODE_NAME_SIZE];
    (void)reply_bulk(reply, name_of(node_id(call->front->node), name));
}

void front_cluster_nodes(struct front_call *call, struct buffer *reply)
{
    (void)call;
    (void)reply_error(reply, "ERR This instance has cluster support disabled");
}

void front_cluster_help(struct front_call *call, struct buffer *reply)
{
    static const char *const lines[] = {
        "CLUSTER <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        "INFO",
        "    Whether commands are served, and by how many nodes.",
        "KEYSLOT <key>",
        "    The hash slot of a key.",
        "MYID",
        "    The name of this node.",
        "SHARDS",
        "    The nodes, as one shard that owns all slots.",
        "SLOTS",
        "    The same in the older form.",
        "HELP",
        "    Prints this help.",
    };
    (void)call;
    front_reply_lines(reply, lines, sizeof lines / sizeof lines[0]);
}
