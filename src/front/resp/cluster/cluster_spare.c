/* What the spare master (slot_map.h) does differently from other nodes: it reports no keys. */
#include "contract/tool_name.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/core/topology/slot_map.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/cluster_share.h"

bool cluster_shows_no_keys(const struct connection *connection)
{
    if (cluster_mode_of(connection) != CLIENT_MODE_CLUSTER || cluster_speaks_for_itself(connection) ||
        (connection->name != NULL && strcmp(connection->name, TOOL_CONNECTION_NAME) == 0))
        return false;
    struct slot_map map;
    slot_map_of(connection, &map);
    return slot_map_is_spare(&map);
}

/* A SCAN that is under way began when this node showed its keys, and goes on to its end. */
bool cluster_hides_keys(const struct front_call *call)
{
    uint16_t op = call->spec->op;
    bool asks_for_all = op == OP_KEYS || op == OP_DBSIZE || (op == OP_SCAN && front_same(call_argument(call, 1), "0"));
    return asks_for_all && cluster_shows_no_keys(call->connection);
}

void cluster_reply_no_keys(struct front_call *call, struct buffer *reply)
{
    uint16_t op = call->spec->op;
    (void)reply_append(reply, span_string(op == OP_DBSIZE ? ":0\r\n"
                                          : op == OP_KEYS ? "*0\r\n"
                                                          : "*2\r\n$1\r\n0\r\n*0\r\n"));
}

bool cluster_print_keyspace(const struct connection *connection, struct buffer *out)
{
    if (!cluster_shows_no_keys(connection))
        return cluster_print_share(connection, out);
    front_print(out, "# Keyspace\r\n");
    return true;
}
