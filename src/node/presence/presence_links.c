/* Which connections a node keeps (presence.h): those to the nodes that have a seat in a group in which it has one.
 *
 * Any other connection lasts while one of its ends needs it. An end that does not need it says IDLE, and the other end
 * closes it if it does not need it either. */
#include "base/time.h"
#include "node/node_members.h"
#include "node/presence/presence.h"
#include "node/succession/succession.h"

#define IDLE_FIELDS(FIELD, S) FIELD(S, U8, unused)
MESSAGE_STRUCT(presence_idle, IDLE_FIELDS)
static const struct field idle_fields[] = {MESSAGE_FIELDS(presence_idle, IDLE_FIELDS)};
static const struct message_type idle_type = MESSAGE_TYPE("IDLE", presence_idle, idle_fields);

static void note_sharer(const struct node *node, uint32_t id)
{
    const struct peer *peer = node_peer_of(node, id);
    if (peer != NULL)
        peer_presence_of(node, peer)->shares_group = true;
}

static void find_sharers(const struct node *node)
{
    for (const struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++)
        peer_presence_of(node, peer)->shares_group = false;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct group_spec *spec = node->members[i]->spec;
        const struct roster *known = node_known_roster(node, spec->group);
        bool seated = i > 0 ? !member_follows(node->members[i])
                            : node->arriving || roster_place(known, node->options->id) >= 0;
        uint32_t count = known != NULL ? known->seat_count : spec->member_count;
        for (uint32_t place = 0; node_can(node)->join_cluster && seated && place < count; place++)
            note_sharer(node, known != NULL ? known->seats[place].node : spec->members[place]);
    }
}

static bool has_followers(const struct node *node)
{
    for (const struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++)
        if (peer->follows)
            return true;
    return node_follows(node, node->options->id);
}

/* The voters of the first group are to know of every start, as a node that loses its disk asks them for its last. */
static void greet_voters(struct node *node)
{
    const struct roster *cluster = node_known_roster(node, node->members[0]->spec->group);
    for (const struct seat *seat = cluster->seats; seat < cluster->seats + cluster->seat_count; seat++)
        node_peer_need(node, seat->node);
}

void presence_choose_links(struct node *node)
{
    struct presence *self = presence_of(node);
    bool was_active = self->active;
    self->arriving = node->arriving;
    self->active = node_can(node)->join_cluster && has_followers(node);
    if (self->active)
        find_sharers(node);
    for (struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++) {
        bool on_demand = self->active && peer_is_node(peer) && !peer_presence_of(node, peer)->shares_group;
        if (peer->on_demand && !on_demand && !peer->connected) {
            peer->lost_ns = node->now_ns; /* it has not been missed so far */
            node->link_changes++;
        }
        peer->on_demand = on_demand;
    }
    if (self->active && !was_active)
        greet_voters(node);
}

static bool is_idle(const struct node *node, const struct peer *peer)
{
    return peer->connected && !peer_is_wanted(node, peer) && peer->large_first == NULL &&
           node->now_ns - peer->connected_ns > NS_PER_S;
}

void presence_sweep(struct node *node)
{
    presence_of(node)->sweep_ns = node->now_ns + NS_PER_S;
    for (struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++) {
        if (!peer_is_wanted(node, peer) || (!peer->connected && !peer->up && peer->waiting.size > NODE_FRAME_SIZE_MAX))
            peer_drop_waiting(peer);
        if (is_idle(node, peer))
            node_talk_send(node, peer, PRESENCE_IDLE, &idle_type, &(struct presence_idle){0});
    }
}

void presence_hears_idle(struct node *node, struct peer *from)
{
    if (!from->connected || peer_is_wanted(node, from) || from->large_first != NULL)
        return;
    node_peer_lost(node, from->id);
    node->link_changes++;
}
