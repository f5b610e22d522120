/* MEMBER.LIST (membership.h): all that `lockstep member` and a node that joins need to know. It asks no group, so it is
 * answered without a quorum, and may be old. */
#include "access/figure_writer.h"
#include "base/hex.h"
#include "front/resp/members/membership.h"
#include "node/capabilities.h"
#include "protocol/registry.h"

static void put_seat(const struct seat *seat, struct buffer *out)
{
    char key[2 * sizeof seat->key + 1] = "";
    if (seat_has_key(seat))
        hex_write(key, span_of(seat->key, sizeof seat->key));
    figure_put(out, .node, seat->node);
    figure_put(out, .key, key);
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
    figure_put(out, .replica, !replica->promoted);
    figure_put(out, .site, replica->site);
    figure_put(out, .follows, replica->groups);
    if (replica->shares)
        figure_put(out, .shares, true);
}

static void put_node(const struct front_call *call, uint32_t node, const struct cluster_node *listed,
                     struct buffer *out)
{
    struct node_peer_status peer = peer_of(call->front, node);
    bool own = node == node_id(call->front->node);
    put_seat(&listed->seat, out);
    figure_put(out, .peer_address, listed->seat.address);
    figure_put(out, .follower, (listed->seat.flags & (SEAT_FOLLOWS | SEAT_MEMBER)) == SEAT_FOLLOWS);
    figure_put(out, .ready, listed->ready);
    front_print_replica(call->front, node, out);
    figure_put(out, .connected, own || peer.connected);
    front_print_client_address(
        call, own ? front_own_address(call->connection) : front_peer_address(call->connection, &peer), out);
}

static void put_nodes(const struct front_call *call, const struct roster *roster, struct buffer *out)
{
    const struct front_host *host = &call->front->options.host;
    uint32_t next = roster->highest + 1;
    while (peer_of(call->front, next).client || next == node_id(call->front->node))
        next++;
    figure_put(out, .next, next);
    uint32_t nodes[ROSTER_NODES_MAX], count = node_cluster_nodes(call->front->node, nodes);
    struct cluster_node listed;
    FIGURES_IN (out, .nodes)
        for (uint32_t i = 0; i < count && node_cluster_node(call->front->node, nodes[i], &listed); i++)
            FIGURES_OBJECT (out)
                put_node(call, nodes[i], &listed, out);
    struct seat gateway;
    FIGURES_IN (out, .gateways)
        for (uint32_t i = 0; host->gateway != NULL && host->gateway(host->context, i, &gateway); i++)
            FIGURES_OBJECT (out)
                put_seat(&gateway, out);
}

static void put_group(const struct front *front, uint32_t group, const struct protocol *protocol, struct buffer *out)
{
    struct roster roster;
    struct node_group_status status = {0};
    if (!node_roster(front->node, group, &roster))
        return;
    bool hosted = node_can(front->node)->see_progress && node_group_status(front->node, group, &status);
    const struct directory_group *listed = directory_find_number(node_directory(front->node), group);
    FIGURES_OBJECT (out) {
        figure_put(out, .group, group);
        figure_put(out, .name, front_name_of_group(front, group));
        figure_put(out, .protocol, protocol != NULL ? protocol->name : "");
        figure_put(out, .role, hosted ? status.member.role : "");
        if (listed != NULL && directory_is_shard(listed))
            figure_put(out, .shard, true);
        figure_put(out, .member_list->version, roster.version);
        figure_put(out, .instance, roster.instance);
        figure_put(out, .k, roster.k);
        figure_put(out, .planned_k, roster.planned_k);
        figure_put(out, .leader, status.member.orderer);
        figure_put(out, .asked_k, group == 0 ? node_asked_k(front->node) : roster.k);
        figure_put(out, .voter, status.member.voter);
        figure_put(out, .stays_for,
                   route_departure(&front->access, group) != NULL ? front_staying_count(front, group) : 0);
        FIGURES_IN (out, .seats)
            for (const struct seat *seat = roster.seats; seat < roster.seats + roster.seat_count; seat++)
                FIGURES_OBJECT (out) {
                    figure_put(out, .node, seat->node);
                    figure_put(out, .member, (seat->flags & SEAT_MEMBER) != 0);
                    figure_put(out, .planned, (seat->flags & SEAT_PLANNED) != 0);
                    figure_put(out, .filled, hosted && node_is_filled(front->node, group, seat->node));
                    figure_put(out, .leaves, (seat->flags & SEAT_LEAVES) != 0);
                }
    }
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
    const struct directory *directory = node_directory(front->node);
    FIGURES_OBJECT (out) {
        figure_put(out, .node, node_id(front->node));
        figure_put_hex(out, .cluster, own.card.cluster);
        figure_put_hex(out, .tag, own.card.tag);
        figure_put(out, .signatures, first.spec->tuning.signatures);
        figure_put(out, .name, front->options.cluster_name);
        put_nodes(call, &roster, out);
        front_print_intents(front, out);
        figure_put(out, .member_list->directory, directory->version);
        FIGURES_IN (out, .groups) {
            put_group(front, 0, group_protocol(first.spec), out);
            for (uint32_t i = 0; i < directory->count; i++)
                put_group(front, directory->groups[i].number, protocol_find(directory->groups[i].protocol), out);
        }
    }
    (void)reply_bulk(reply, buffer_span(out));
}
