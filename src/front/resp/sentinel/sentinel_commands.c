/* SENTINEL (sentinel.h). The replies have the fields of Redis 8.8 and Valkey 9.1, in their order.
 *
 * A node that cannot serve must make its clients ask the next sentinel. Each command says so in the form that makes
 * clients do that: a null for the address, the flag s_down in the lists, and an error for MASTER. */
#include "base/number.h"
#include "base/time.h"
#include "contract/text.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/cluster/front_referral.h"
#include "front/resp/core/front_text.h"
#include "front/resp/sentinel/sentinel.h"
#include "front/resp/sentinel/sentinel_state.h"
#include "node/capabilities.h"

static const int64_t AGAIN_NS = 20 * NS_PER_MS;

/* ---- fields ---- */

static void put_span(struct buffer *reply, const char *name, struct span value)
{
    (void)reply_bulk(reply, span_string(name));
    (void)reply_bulk(reply, value);
}

static void put_text(struct buffer *reply, const char *name, const char *value)
{
    put_span(reply, name, span_string(value));
}

static void put_number(struct buffer *reply, const char *name, uint64_t value)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    put_span(reply, name, span_of(digits, number_print_u64(digits, value)));
}

static uint64_t ms_since(const struct front *front, int64_t at_ns)
{
    return at_ns < front->now_ns ? (uint64_t)((front->now_ns - at_ns) / NS_PER_MS) : 0;
}

/* One entry of a reply. */
struct entry {
    const struct sentinel_node *node;
    struct span name;
    const char *role;
    bool down;
    uint64_t more_fields; /* that follow those which all entries have */
};

static void put_common(const struct front_call *call, const struct entry *entry, struct buffer *reply)
{
    const struct front *front = call->front;
    struct sentinel_address address = sentinel_address(call->connection, entry->node);
    uint64_t silent_ms = ms_since(front, entry->node->heard_ns);
    char id[SENTINEL_ID_SIZE], flags[32];
    struct text text = text_begin(flags, sizeof flags);
    text_add(&text, entry->down ? "s_down," : "");
    text_add(&text, entry->role);
    text_add(&text, entry->node->up ? "" : ",disconnected");
    sentinel_id(entry->node->number, id);
    (void)reply_map(reply, 11 + entry->down + entry->more_fields);
    put_span(reply, "name", entry->name);
    put_span(reply, "ip", address.host);
    put_span(reply, "port", address.port);
    put_text(reply, "runid", id);
    put_text(reply, "flags", flags);
    put_number(reply, "link-pending-commands", 0);
    put_number(reply, "link-refcount", 1);
    put_number(reply, "last-ping-sent", entry->node->up ? 0 : silent_ms);
    put_number(reply, "last-ok-ping-reply", silent_ms);
    put_number(reply, "last-ping-reply", silent_ms);
    if (entry->down)
        put_number(reply, "s-down-time",
                   entry->node->up ? ms_since(front, sentinel_of(front)->sentinel->unserved_ns) : silent_ms);
    put_number(reply, "down-after-milliseconds", (uint64_t)(sentinel_down_after_ns(front) / NS_PER_MS));
}

static void put_role(const struct front *front, const struct entry *entry, struct buffer *reply)
{
    put_number(reply, "info-refresh", ms_since(front, entry->node->heard_ns));
    put_text(reply, "role-reported", entry->role);
    put_number(reply, "role-reported-time", ms_since(front, sentinel_of(front)->sentinel->switched_ns));
}

/* ---- the master, its replicas and the other sentinels ---- */

/* The master that the lists show. Some clients do not look at its flags, so a node that cannot serve shows another node
 * if it knows one. NULL: it knows no node that this client can reach. */
static const struct sentinel_node *shown_master(const struct connection *connection)
{
    const struct sentinel_view *view = &sentinel_of(connection->front)->sentinel->view;
    const struct sentinel_node *master = sentinel_master(connection, view);
    uint32_t self = node_id(connection->front->node);
    for (uint32_t i = 0; i < view->count && !view->serves && (master == NULL || master->number == self); i++)
        if (!view->nodes[i].only_reads && sentinel_address(connection, &view->nodes[i]).port.size > 0)
            master = &view->nodes[i];
    return master;
}

static bool is_listed(const struct connection *connection, const struct sentinel_node *node, bool as_replica)
{
    return sentinel_address(connection, node).port.size > 0 &&
           (as_replica ? sentinel_is_replica(node, shown_master(connection))
                       : !node->only_reads && node->number != node_id(connection->front->node));
}

static uint32_t count_listed(const struct connection *connection, bool as_replica)
{
    const struct sentinel_view *view = &sentinel_of(connection->front)->sentinel->view;
    uint32_t count = 0;
    for (uint32_t i = 0; i < view->count; i++)
        count += is_listed(connection, &view->nodes[i], as_replica);
    return count;
}

/* This includes members whose address this node has not learned yet, since clients demand a least number. */
static uint32_t other_sentinels(const struct front *front)
{
    const struct sentinel_view *view = &sentinel_of(front)->sentinel->view;
    const struct sentinel_node *own = sentinel_find(view, node_id(front->node));
    return view->member_count - (own != NULL && !own->only_reads);
}

static void put_master(const struct front_call *call, struct span name, struct buffer *reply)
{
    const struct front *front = call->front;
    const struct sentinel_view *view = &sentinel_of(front)->sentinel->view;
    const struct entry entry = {shown_master(call->connection), name, "master", !view->serves, 9};
    put_common(call, &entry, reply);
    put_role(front, &entry, reply);
    put_number(reply, "config-epoch", view->epoch);
    put_number(reply, "num-slaves", count_listed(call->connection, true));
    put_number(reply, "num-other-sentinels", other_sentinels(front));
    put_number(reply, "quorum", node_can(front->node)->trust_one_member ? view->quorum : 1);
    put_number(reply, "failover-timeout", 180000);
    put_number(reply, "parallel-syncs", 1);
}

static void put_replica(const struct front_call *call, const struct sentinel_node *node, struct buffer *reply)
{
    struct front *front = call->front;
    struct sentinel_address address = sentinel_address(call->connection, node),
                            master = sentinel_address(call->connection, shown_master(call->connection));
    bool bracketed = address.host.size > 0 && memchr(address.host.data, ':', address.host.size) != NULL;
    buffer_clear(&front->text);
    front_print(&front->text, bracketed ? "[%.*s]:%.*s" : "%.*s:%.*s", (int)address.host.size,
                (const char *)address.host.data, (int)address.port.size, (const char *)address.port.data);
    const struct entry entry = {node, buffer_span(&front->text), "slave",
                                !node->up || !sentinel_of(front)->sentinel->view.serves, 10};
    put_common(call, &entry, reply);
    put_role(front, &entry, reply);
    put_number(reply, "master-link-down-time", entry.down ? ms_since(front, node->heard_ns) : 0);
    put_text(reply, "master-link-status", entry.down ? "err" : "ok");
    put_span(reply, "master-host", master.host);
    put_span(reply, "master-port", master.port);
    put_number(reply, "slave-priority", 100);
    put_number(reply, "slave-repl-offset", node->stored_index);
    put_number(reply, "replica-announced", 1);
}

static void put_sentinel(const struct front_call *call, const struct sentinel_node *node, struct buffer *reply)
{
    char id[SENTINEL_ID_SIZE];
    sentinel_id(node->number, id);
    put_common(call, &(struct entry){node, span_string(id), "sentinel", !node->up, 3}, reply);
    put_number(reply, "last-hello-message", ms_since(call->front, node->heard_ns));
    put_text(reply, "voted-leader", "?");
    put_number(reply, "voted-leader-epoch", 0);
}

/* ---- the subcommands ---- */

static uint32_t name_count(const struct front *front)
{
    uint32_t count = 0;
    while (sentinel_name(front, count).size > 0)
        count++;
    return count;
}

static bool is_masters_name(const struct front *front, struct span name)
{
    for (uint32_t place = 0; place < name_count(front); place++)
        if (span_equal(name, sentinel_name(front, place)))
            return true;
    return false;
}

static void reply_masters(const struct front_call *call, struct buffer *reply)
{
    uint32_t count = shown_master(call->connection) != NULL ? name_count(call->front) : 0;
    (void)reply_array(reply, count);
    for (uint32_t place = 0; place < count; place++)
        put_master(call, sentinel_name(call->front, place), reply);
}

/* node-redis stays with the first sentinel that answers this, even if the answer is that the master is down. */
static void reply_master(const struct front_call *call, struct buffer *reply)
{
    if (sentinel_of(call->front)->sentinel->partitioned || shown_master(call->connection) == NULL)
        (void)reply_error(reply, "CLUSTERDOWN this node reaches no leader, so it knows no master; ask another node");
    else
        put_master(call, call_argument(call, 2), reply);
}

static void reply_address(struct front_call *call, struct buffer *reply)
{
    struct sentinel_address address = sentinel_address(call->connection, shown_master(call->connection));
    (void)reply_array(reply, 2);
    (void)reply_bulk(reply, address.host);
    (void)reply_bulk(reply, address.port);
}

static enum front_outcome answer_address(struct front_call *call)
{
    struct connection *connection = call->connection;
    if (sentinel_of(call->front)->sentinel->view.serves && shown_master(connection) != NULL &&
        is_masters_name(call->front, call_argument(call, 2)))
        return front_execute_plain(call, reply_address);
    bool ok;
    uint32_t sequence = connection_slot_add(connection, SLOT_LOCAL, MEANING_EXEC, &ok); /* a null array in RESP2 */
    if (ok)
        connection_answer(connection, sequence, span_string("_\r\n"));
    else
        connection_break(connection);
    return FRONT_DONE;
}

static void reply_list(const struct front_call *call, bool of_replicas, struct buffer *reply)
{
    const struct sentinel_view *view = &sentinel_of(call->front)->sentinel->view;
    bool known = shown_master(call->connection) != NULL;
    (void)reply_array(reply, known ? count_listed(call->connection, of_replicas) : 0);
    for (uint32_t i = 0; known && i < view->count; i++)
        if (is_listed(call->connection, &view->nodes[i], of_replicas))
            (of_replicas ? put_replica : put_sentinel)(call, &view->nodes[i], reply);
}

static void reply_quorum(const struct front *front, struct buffer *reply)
{
    const struct sentinel_view *view = &sentinel_of(front)->sentinel->view;
    uint32_t usable = 0;
    for (uint32_t i = 0; i < view->count; i++)
        usable += view->nodes[i].up && !view->nodes[i].only_reads;
    if (view->serves)
        front_print(reply, "+OK %u usable Sentinels. Quorum and failover authorization can be reached\r\n", usable);
    else
        front_print(reply, "-NOQUORUM %u usable Sentinels. This node reaches no leader, or too few other nodes\r\n",
                    usable);
}

static void reply_id(const struct front *front, struct buffer *reply)
{
    char id[SENTINEL_ID_SIZE];
    sentinel_id(node_id(front->node), id);
    (void)reply_bulk(reply, span_string(id));
}

static void reply_any(struct front_call *call, struct buffer *reply)
{
    uint16_t op = call->spec->op;
    bool replicas = op == OP_SENTINEL_REPLICAS || op == OP_SENTINEL_SLAVES;
    if (op == OP_SENTINEL_MYID)
        reply_id(call->front, reply);
    else if (op == OP_SENTINEL_MASTERS || op == OP_SENTINEL_PRIMARIES)
        reply_masters(call, reply);
    else if (!is_masters_name(call->front, call_argument(call, 2)))
        (void)reply_error(reply, "ERR No such master with that name");
    else if (op == OP_SENTINEL_CKQUORUM)
        reply_quorum(call->front, reply);
    else if (replicas || op == OP_SENTINEL_SENTINELS)
        reply_list(call, replicas, reply);
    else
        reply_master(call, reply);
}

static bool learns_addresses(const struct front_call *call)
{
    uint16_t op = call->spec->op;
    if (op == OP_SENTINEL_MYID || op == OP_SENTINEL_CKQUORUM)
        return false;
    return op == OP_SENTINEL_MASTERS || op == OP_SENTINEL_PRIMARIES ||
           is_masters_name(call->front, call_argument(call, 2));
}

enum front_outcome sentinel_command(struct front_call *call)
{
    struct front *front = call->front;
    uint16_t op = call->spec->op;
    if (front->options.sentinel_login && (call->connection->lacks & LACKS_LOGIN) != 0)
        return front_refuse(call, "NOAUTH Authentication required.");
    sentinel_client_of(call->connection)->asked_sentinel = true;
    const struct sentinel *sentinel = sentinel_look(front);
    if (sentinel == NULL)
        return front_group_error(call, "OOM no memory left to hold the request");
    if (call->connection->broken)
        return FRONT_DONE; /* by an event that it had no room for */
    /* Most clients fail a command if no sentinel names a master, so the question waits for the end of an election. */
    if (!sentinel->view.serves && !sentinel->partitioned &&
        front->now_ns - sentinel->unserved_ns < sentinel_down_after_ns(front))
        return front_postpone(call->connection, front->now_ns + AGAIN_NS);
    if (learns_addresses(call))
        front_refer(call->connection,
                    op == OP_SENTINEL_REPLICAS || op == OP_SENTINEL_SLAVES ? REFERRAL_REPLICAS : REFERRAL_MASTER);
    if (op == OP_SENTINEL_MASTER_ADDRESS || op == OP_SENTINEL_PRIMARY_ADDRESS)
        return answer_address(call);
    return front_execute_plain(call, reply_any);
}

static void print_info(const struct connection *connection, struct buffer *out)
{
    const struct front *front = connection->front;
    const struct sentinel_node *master = sentinel_of(front)->sentinel != NULL ? shown_master(connection) : NULL;
    uint32_t count = master != NULL ? name_count(front) : 0;
    front_print(out, "# Sentinel\r\nsentinel_masters:%u\r\nsentinel_closed_connections:%llu\r\n", count,
                sentinel_of(front)->sentinel != NULL ? (unsigned long long)sentinel_of(front)->sentinel->closed : 0);
    for (uint32_t place = 0; place < count; place++) {
        struct span name = sentinel_name(front, place);
        struct sentinel_address address = sentinel_address(connection, master);
        front_print(out, "master%u:name=%.*s,status=%s,address=%.*s:%.*s,slaves=%u,sentinels=%u\r\n", place,
                    (int)name.size, (const char *)name.data, sentinel_of(front)->sentinel->view.serves ? "ok" : "sdown",
                    (int)address.host.size, (const char *)address.host.data, (int)address.port.size,
                    (const char *)address.port.data, count_listed(connection, true), other_sentinels(front) + 1);
    }
}

void sentinel_print_info(const struct front_call *call, struct buffer *out)
{
    if (call->connection == NULL || (call->words.count == 2 && !sentinel_client_of(call->connection)->asked_sentinel))
        return;
    if (call->preview != NULL)
        (void)sentinel_look(call->front);
    if (out->size > 0)
        front_print(out, "\r\n");
    print_info(call->connection, out);
}
