/* GROUP.DROP, GROUP.LIST, GROUP.INFO, GROUP.DIRECTORY, and the clients: GROUP.ENROL, GROUP.EXPEL, GROUP.CLIENTS.
 *
 * The words are put into the form that the directory takes (service/directory/kv_groups.h); what the replicated state
 * decides is checked there. All that only look are linearizable reads of the whole directory, of which
 * front_group_answer makes what the client gets. GROUP.CREATE is in front_group_create.c. */
#include "front/resp/core/front_directory.h"
#include "access/broker_link.h"
#include "base/time.h"
#include "contract/reply_read.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_text.h"
#include "front/resp/groups/groups_state.h"
#include "front/resp/members/membership.h"
#include "front/resp/tx/tx.h"
#include "node/capabilities.h"
#include "node/node_shards.h"
#include "service/broker/broker.h"
#include "service/directory/kv_groups.h"

enum { LOOK_AGAIN_MS = 5 };

static const char no_directory[] =
    "ERR this node has no directory of groups: its group default was not made by lockstep server";

/* ---- updates ---- */

static bool encode_drop(struct buffer *out, const void *context)
{
    const struct front_call *call = context;
    struct resp_command words = call->words;
    words.count = 2; /* FORCE is for the front */
    return front_encode(out, call->spec->op, 0, &words, 1);
}

/* Without one a plan can neither end nor be given up. */
static bool has_live_member(const struct front_call *call, uint32_t group)
{
    return route_is_member(&call->front->access, group, node_id(call->front->node)) ||
           front_member_address(call->connection, group).size > 0;
}

static enum front_outcome drop(struct front_call *call)
{
    return front_group_update(call, encode_drop, call);
}

static enum front_outcome drop_unless_busy(struct front_call *call)
{
    const struct directory_group *group = directory_find(node_directory(call->front->node), call_argument(call, 1));
    if (group != NULL && directory_is_shard(group))
        return drop(call); /* for the directory's refusal, without closing the shard to transactions */
    if (group != NULL && front_members_change(call->front, group->number) && has_live_member(call, group->number))
        return front_group_error(call, "ERR the members of that group are being changed; wait for that, or give it up "
                                       "with `lockstep member cancel`");
    return group != NULL ? tx_before_drop(call, group->number, drop) : drop(call);
}

/* `route` is an element of the reply to ROUTE.LIST. */
static bool has_mqtt_end(struct span route)
{
    for (struct span rest = resp_elements(route), field; (field = resp_bulk(resp_next(&rest))).size > 0;) {
        struct span value = resp_bulk(resp_next(&rest));
        if ((front_same(field, "from") || front_same(field, "to")) && front_same(value, "mqtt"))
            return true;
    }
    return false;
}

static enum front_outcome routes_listed(struct front_call *call)
{
    struct span answer = buffer_span(&call->connection->errand->parts[0].answer);
    if (answer.data[0] == '-')
        return front_refuse_with(call, answer);
    for (struct span rest = resp_elements(answer), route; (route = resp_next(&rest)).size > 0;)
        if (has_mqtt_end(route))
            return front_group_error(call,
                                     "ERR routes from or to MQTT have their sessions in that group, and could lose "
                                     "or repeat messages. Unless the group is lost, stop their senders and wait until "
                                     "the routes in ROUTE.LIST have moved all messages. Then add FORCE");
    errand_free(call->connection);
    return drop_unless_busy(call);
}

/* This node may not have heard of the group yet. */
static bool may_be_broker(const struct front *front, struct span name)
{
    const struct directory_group *group = directory_find(node_directory(front->node), name);
    return span_equal(name, span_string(BROKER_GROUP)) &&
           (group == NULL || strcmp(group->service, BROKER_SERVICE) == 0);
}

/* `default` can drop the group now. The node must know it too, or the group would not be closed first. */
static enum front_outcome directory_seen(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    struct span answer = buffer_span(&errand->parts[0].answer);
    int64_t now_ns = front_clock_ns(call->front, call->front->now_ns);
    if (answer.data[0] == '-')
        return front_refuse_with(call, answer);
    if (directory_next_number(resp_content(answer)) <= node_directory(call->front->node)->next_number) {
        errand_free(call->connection);
        return drop_unless_busy(call);
    }
    node_directory_is_outdated(call->front->node);
    errand->until_ns = errand->until_ns != 0 ? errand->until_ns : now_ns + errand->patience_ns;
    return now_ns < errand->until_ns
               ? front_postpone(call->connection, now_ns + LOOK_AGAIN_MS * NS_PER_MS)
               : front_group_error(call, "TRYAGAIN a group has just been created; nothing was executed, send it again");
}

enum front_outcome front_group_drop(struct front_call *call)
{
    if (call->words.count > 3 || (call->words.count == 3 && !front_same(call_argument(call, 2), "force")))
        return front_group_error(call, "ERR syntax error; it is GROUP.DROP name [FORCE]");
    if (span_equal(call_argument(call, 1), span_string("default")))
        return front_group_error(call, "ERR the group default holds the directory of groups and cannot be dropped");
    const struct directory_group *group = directory_find(node_directory(call->front->node), call_argument(call, 1));
    bool has_routes = call->words.count == 2 && may_be_broker(call->front, call_argument(call, 1));
    if (!has_routes && group != NULL && !front_group_has_keys(group))
        return drop_unless_busy(call);
    /* `default` is asked, because this node's copy may lag, and a gateway has none. */
    if (!errand_begin(call->connection, &(uint32_t){0}, 1))
        return FRONT_STALL;
    return has_routes ? errand_look(call, OP_ROUTE_LIST, routes_listed)
                      : errand_look(call, OP_GROUP_DIRECTORY, directory_seen);
}

/* ---- clients ---- */

static bool encode_client(struct buffer *out, uint16_t op, const struct directory_client *client, uint32_t arguments)
{
    uint8_t number[4];
    store_u32(number, client->node);
    size_t at = command_begin(out, op, 0, arguments);
    bool ok = at != SIZE_MAX && command_argument(out, span_of(number, sizeof number)) &&
              (arguments == 1 || command_argument(out, span_of(client->key, DIRECTORY_KEY_SIZE)));
    if (ok)
        command_end(out, at);
    return ok;
}

static bool encode_enrol(struct buffer *out, const void *client)
{
    return encode_client(out, OP_GROUP_ENROL, client, 2);
}

static bool encode_expel(struct buffer *out, const void *client)
{
    return encode_client(out, OP_GROUP_EXPEL, client, 1);
}

static const char bad_number[] = "ERR the number of a client is 1 to 999999999, and no node's";

enum front_outcome front_group_enrol(struct front_call *call)
{
    struct directory_client client = {0};
    if (!front_group_has_directory(call))
        return front_group_error(call, no_directory);
    if (call->words.count > 3)
        return front_group_error(call,
                                 "ERR syntax error; it is GROUP.ENROL number [public keys in hexadecimal digits]");
    if (!front_group_node(call_argument(call, 1), &client.node))
        return front_group_error(call, bad_number);
    if (call->words.count == 3 && !front_group_key(call_argument(call, 2), client.key))
        return front_group_error(call, "ERR the public keys are 128 hexadecimal digits: the 64 bytes of the client's "
                                       "file node-N");
    return front_group_update(call, encode_enrol, &client);
}

enum front_outcome front_group_expel(struct front_call *call)
{
    struct directory_client client = {0};
    if (!front_group_has_directory(call))
        return front_group_error(call, no_directory);
    if (!front_group_node(call_argument(call, 1), &client.node))
        return front_group_error(call, bad_number);
    return front_group_update(call, encode_expel, &client);
}

/* ---- looking ---- */

/* Asks for the directory's bytes: behind this connection's own updates through the log, else as a read. */
static enum front_outcome ask(struct front_call *call, enum slot_meaning meaning)
{
    struct connection *connection = call->connection;
    struct node *node = call->front->node;
    if (!front_group_has_directory(call))
        return front_group_error(call, no_directory);
    if (!front_may_submit(connection, 0, true))
        return FRONT_STALL;
    connection->barrier = true; /* the name of INFO is kept for one answer at a time */
    bool by_log = connection->caller.updates > 0;
    struct buffer *bundle = node_request_begin(node, 0, !by_log);
    size_t at = command_begin(bundle, OP_GROUP_DIRECTORY, 0, 0);
    bool ok = at != SIZE_MAX;
    if (ok)
        command_end(bundle, at);
    uint32_t sequence = ok ? connection_slot_add(connection, by_log ? SLOT_UPDATE : SLOT_READ, meaning, &ok) : 0;
    if (!ok) {
        node_request_abandon(node, 0, !by_log);
        return front_group_error(call, "OOM no memory left to hold the request");
    }
    node_request_commit(node, 0, !by_log, connection_cookie(connection, sequence));
    front_submitted(connection, 0, by_log);
    return FRONT_DONE;
}

enum front_outcome front_group_list(struct front_call *call)
{
    return ask(call, MEANING_GROUP_LIST);
}

enum front_outcome front_group_info(struct front_call *call)
{
    struct connection *connection = call->connection;
    if (groups_client_of(connection)->asked_group == NULL)
        groups_client_of(connection)->asked_group = heap_alloc(call->front->heap, DIRECTORY_TEXT_SIZE_MAX + 1);
    if (groups_client_of(connection)->asked_group == NULL)
        return front_group_error(call, "OOM no memory left to hold the request");
    if (!front_group_name(call_argument(call, 1), groups_client_of(connection)->asked_group))
        return front_group_error(call, "ERR there is no group of that name; GROUP.LIST names those that there are");
    return ask(call, MEANING_GROUP_INFO);
}

enum front_outcome front_group_clients(struct front_call *call)
{
    return ask(call, MEANING_GROUP_CLIENTS);
}

enum front_outcome front_group_directory(struct front_call *call)
{
    return ask(call, MEANING_PLAIN);
}
