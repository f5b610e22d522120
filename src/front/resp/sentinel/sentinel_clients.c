/* The clients that a sentinel has sent to this node (sentinel.h).
 *
 * Their connections look like any other, so they are known only by their machine (node/node_referrals.h). They need two
 * things that other clients must not get:
 *
 * - Most of them ask a sentinel again only when their connection breaks, whatever errors they get on it. A partitioned
 *   node therefore closes their connections. Other clients have nowhere else to go, and wait for the partition to end.
 * - Those that asked for a replica may refuse a server that calls itself a master, as every node usually does. */
#include "base/number.h"
#include "base/time.h"
#include "front/resp/cluster/front_referral.h"
#include "front/resp/core/front_text.h"
#include "front/resp/sentinel/sentinel.h"
#include "front/resp/sentinel/sentinel_state.h"
#include "node/node_members.h"

/* A client needs at most this long from its question to the check of its new connection. */
static const int64_t CONNECT_NS = 2 * NS_PER_S;

bool sentinel_knows_client(const struct connection *connection)
{
    return node_was_referred(connection->front->node, front_machine_of(connection), REFERRAL_MASTER);
}

/* ---- at a partitioned node ---- */

/* Is it used to ask this very node about itself, as a sentinel or by an operator's tool? */
static bool asks_this_node(const struct connection *connection)
{
    const struct command_spec *last = command_by_op(connection->last_op);
    return last == NULL || last->parent == OP_SENTINEL || last->parent == OP_LOCKSTEP || last->op == OP_MEMBER_LIST ||
           sentinel_is_heard_on(connection) || listener_count(connection, AUDIENCE_WATCHERS) > 0;
}

/* Replies that are still due are dropped. They would be errors, which many clients take worse than a lost connection.
 */
uint32_t sentinel_close_clients(struct front *front)
{
    uint32_t count = 0;
    for (uint32_t place = 0; place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        if (connection == NULL || connection->broken || connection->embedded || !sentinel_knows_client(connection) ||
            asks_this_node(connection))
            continue;
        connection_break(connection);
        count++;
    }
    return count;
}

/* ---- at a replica ---- */

static const struct sentinel_node *master_of(const struct connection *connection)
{
    return sentinel_master(connection, &sentinel_of(connection->front)->sentinel->view);
}

bool sentinel_expects_replica(const struct front_call *call)
{
    struct front *front = call->front;
    const struct connection *connection = call->connection;
    int64_t since_ns = front->now_ns - CONNECT_NS;
    bool only_reads = node_is_replica(front->node, node_id(front->node));
    if (call->preview == NULL || connection == NULL)
        return false;
    if (!only_reads && (connection->created_ns < since_ns ||
                        !node_was_referred_to_replicas(front->node, front_machine_of(connection), since_ns)))
        return false;
    /* Only the first look publishes nothing. An event could break this connection, whose words are still needed. */
    if (sentinel_of(front)->sentinel == NULL && sentinel_look(front) == NULL)
        return false;
    const struct sentinel_node *master = master_of(connection);
    return only_reads ||
           (sentinel_of(front)->sentinel->view.serves && master != NULL && master->number != node_id(front->node));
}

/* A read replica that has reached no voter since its start knows none. */
static struct sentinel_address master_address(const struct connection *connection)
{
    const struct sentinel_node *master = master_of(connection);
    return master != NULL ? sentinel_address(connection, master)
                          : (struct sentinel_address){span_string("?"), span_string("0")};
}

static uint64_t offset_of(const struct front *front)
{
    struct node_group_status status = {0};
    (void)node_group_status(front->node, 0, &status);
    return status.member.commit_index;
}

void sentinel_reply_replica_role(const struct connection *connection, struct buffer *reply)
{
    struct sentinel_address master = master_address(connection);
    int64_t port = 0;
    (void)number_parse_i64(master.port, &port);
    (void)reply_array(reply, 5);
    (void)reply_bulk(reply, span_string("slave"));
    (void)reply_bulk(reply, master.host);
    (void)reply_integer(reply, port);
    (void)reply_bulk(reply,
                     span_string(sentinel_of(connection->front)->sentinel->view.serves ? "connected" : "connect"));
    (void)reply_integer(reply, (int64_t)offset_of(connection->front));
}

void sentinel_print_replica_info(const struct connection *connection, struct buffer *out)
{
    struct sentinel_address master = master_address(connection);
    unsigned long long offset = offset_of(connection->front);
    front_print(out,
                "# Replication\r\nrole:slave\r\nmaster_host:%.*s\r\nmaster_port:%.*s\r\nmaster_link_status:%s\r\n"
                "master_sync_in_progress:0\r\nslave_repl_offset:%llu\r\nslave_priority:100\r\nslave_read_only:0\r\n"
                "connected_slaves:0\r\nmaster_repl_offset:%llu\r\n",
                (int)master.host.size, (const char *)master.host.data, (int)master.port.size,
                (const char *)master.port.data, sentinel_of(connection->front)->sentinel->view.serves ? "up" : "down",
                offset, offset);
}
