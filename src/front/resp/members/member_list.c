/* MEMBER.LIST (membership.h): all that `lockstep member` and a node that joins need to know. It asks no group, so it is
 * answered without a quorum, and may be old. */
#include "front/resp/core/front_text.h"
#include "front/resp/members/membership.h"
#include "node/capabilities.h"
#include "protocol/registry.h"

static const char *truth(bool value)
{
    return value ? "true" : "false";
}

static void put_text(struct buffer *out, const char *name, const char *text)
{
    front_print(out, ",\"%s\":", name);
    front_print_json(out, span_string(text != NULL ? text : ""));
}

static void open_seat(struct buffer *out, uint32_t place, const struct seat *seat)
{
    front_print(out, "%s{\"node\":%u,\"key\":\"", place > 0 ? "," : "", seat->node);
    for (size_t i = 0, size = seat_has_key(seat) ? sizeof seat->key : 0; i < size; i++)
        front_print(out, "%02x", seat->key[i]);
    front_print(out, "\"");
}

static struct node_peer_status peer_of(const struct front *front, uint32_t node)
{
    struct node_peer_status peer;
    for (uint32_t place = 0; node_peer_status(front->node, place, &peer); place++)
        if (peer.node == node)
            return peer;
    return (struct node_peer_status){0};
}

void front_print_replica(const struct front *front, uint32_t node, struct buffer *out)
{
    const struct replica *replica = node_replica(front->node, node);
    if (replica == NULL)
        return;
    front_print(out, ",\"replica\":%s", truth(!replica->promoted));
    put_text(out, "site", replica->site);
    put_text(out, "follows", replica->groups);
    if (replica->shares)
        front_print(out, ",\"shares\":true");
}

static void put_nodes(const struct front_call *call, const struct roster *roster, struct buffer *out)
{
    const struct front_host *host = &call->front->options.host;
    uint32_t next = roster->highest + 1;
    while (peer_of(call->front, next).client || next == node_id(call->front->node))
        next++;
    front_print(out, ",\"next\":%u,\"nodes\":[", next);
    uint32_t nodes[ROSTER_NODES_MAX], count = node_cluster_nodes(call->front->node, nodes);
    struct cluster_node listed;
    for (uint32_t i = 0; i < count && node_cluster_node(call->front->node, nodes[i], &listed); i++) {
        struct node_peer_status peer = peer_of(call->front, nodes[i]);
        bool own = nodes[i] == node_id(call->front->node);
        open_seat(out, i, &listed.seat);
        put_text(out, "peer_address", listed.seat.address);
        front_print(out, ",\"follower\":%s,\"ready\":%s",
                    truth((listed.seat.flags & (SEAT_FOLLOWS | SEAT_MEMBER)) == SEAT_FOLLOWS), truth(listed.ready));
        front_print_replica(call->front, nodes[i], out);
        front_print(out, ",\"connected\":%s,", truth(own || peer.connected));
        front_print_client_address(
            call, own ? front_own_address(call->connection) : front_peer_address(call->connection, &peer), out);
        front_print(out, "}");
    }
    front_print(out, "],\"gateways\":[");
    struct seat gateway;
    for (uint32_t i = 0; host->gateway != NULL && host->gateway(host->context, i, &gateway); i++) {
        open_seat(out, i, &gateway);
        front_print(out, "}");
    }
    front_print(out, "]");
}

static void put_group(const struct front *front, uint32_t group, const struct protocol *protocol, struct buffer *out)
{
    struct roster roster;
    struct node_group_status status = {0};
    if (!node_roster(front->node, group, &roster))
        return;
    bool hosted = node_can(front->node)->see_progress && node_group_status(front->node, group, &status);
    front_print(out, "%s{\"group\":%u", group > 0 ? "," : "", group);
    put_text(out, "name", front_name_of_group(front, group));
    put_text(out, "protocol", protocol != NULL ? protocol->name : "");
    put_text(out, "role", hosted ? status.member.role : "");
    const struct directory_group *listed = directory_find_number(node_directory(front->node), group);
    if (listed != NULL && directory_is_shard(listed))
        front_print(out, ",\"shard\":true");
    front_print(out, ",\"version\":%llu,\"instance\":%u,\"k\":%u,\"planned_k\":%u,\"leader\":%u",
                (unsigned long long)roster.version, roster.instance, roster.k, roster.planned_k, status.member.orderer);
    front_print(out, ",\"asked_k\":%u", group == 0 ? node_asked_k(front->node) : roster.k);
    front_print(out, ",\"voter\":%s,\"stays_for\":%u,\"seats\":[", truth(status.member.voter),
                route_departure(&front->access, group) != NULL ? front_staying_count(front, group) : 0);
    for (uint32_t i = 0; i < roster.seat_count; i++) {
        const struct seat *seat = &roster.seats[i];
        front_print(out, "%s{\"node\":%u,\"member\":%s,\"planned\":%s,\"filled\":%s,\"leaves\":%s}", i > 0 ? "," : "",
                    seat->node, truth(seat->flags & SEAT_MEMBER), truth(seat->flags & SEAT_PLANNED),
                    truth(hosted && node_is_filled(front->node, group, seat->node)), truth(seat->flags & SEAT_LEAVES));
    }
    front_print(out, "]}");
}

void front_member_list(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    struct buffer *out = &front->text;
    struct node_group_status first;
    struct roster roster;
    struct greeting own;
    if (!node_roster(front->node, 0, &roster) || !node_group_status(front->node, 0, &first)) {
        (void)reply_error(reply, "ERR the members of a cluster of more than 16 nodes cannot be changed");
        return;
    }
    node_greeting_of(front->node, &own);
    buffer_clear(out);
    front_print(out, "{\"node\":%u,\"cluster\":\"%llx\",\"tag\":\"%llx\",\"signatures\":%s", node_id(front->node),
                (unsigned long long)own.card.cluster, (unsigned long long)own.card.tag,
                truth(first.spec->tuning.signatures));
    put_text(out, "name", front->options.cluster_name);
    put_nodes(call, &roster, out);
    front_print_intents(front, out);
    const struct directory *directory = node_directory(front->node);
    front_print(out, ",\"directory\":%llu,\"groups\":[", (unsigned long long)directory->version);
    put_group(front, 0, group_protocol(first.spec), out);
    for (uint32_t i = 0; i < directory->count; i++)
        put_group(front, directory->groups[i].number, protocol_find(directory->groups[i].protocol), out);
    front_print(out, "]}");
    (void)reply_bulk(reply, buffer_span(out));
}
