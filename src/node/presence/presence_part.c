/* Where the kernel calls the part for clusters with followers (presence.h). */
#include "node/node_members.h"
#include "node/presence/presence.h"

static bool links_are_outdated(const struct node *node)
{
    const struct presence *self = presence_of(node);
    return self->rosters_seen != node_roster_changes(node) ||
           (self->active && (self->groups_seen != node_group_changes(node) || self->arriving != node->arriving));
}

static void turn(struct node *node)
{
    struct presence *self = presence_of(node);
    if (links_are_outdated(node)) {
        self->rosters_seen = node_roster_changes(node);
        self->groups_seen = node_group_changes(node);
        presence_choose_links(node);
    }
    if (self->active && self->sweep_ns <= node->now_ns)
        presence_sweep(node);
    if (self->active && self->gossip_ns <= node->now_ns)
        presence_gossip(node);
}

static int64_t next_ns(const struct node *node)
{
    const struct presence *self = presence_of(node);
    if (!self->active)
        return INT64_MAX;
    int64_t due_ns = self->sweep_ns < self->gossip_ns ? self->sweep_ns : self->gossip_ns;
    return due_ns > node->now_ns ? due_ns : node->now_ns;
}

static int64_t idle_until_ns(const struct node *node)
{
    return links_are_outdated(node) ? PART_BUSY : PART_IDLE;
}

/* Gossip is one node's word. A cluster whose nodes may lie has no followers, so no correct node sends any there. */
static void receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    if (node_doubts(node))
        node_reject(node, REJECT_ROLE);
    else if (header->type == PRESENCE_IDLE)
        presence_hears_idle(node, from);
    else
        presence_receive(node, from, header, body);
}

static const char *check(struct node *node)
{
    for (const struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++)
        if (peer->on_demand && !presence_of(node)->active)
            return "PRESENCE-1 a peer is connected on demand in a cluster without followers";
    return NULL;
}

const struct node_part presence_part = {
    .name = "presence",
    .rules = RULE_LIST(PRESENCE_RULES),
    .check = check,
    .node_state_size = sizeof(struct presence),
    .peer_state_size = sizeof(struct peer_presence),
    .on_node = {[TURN_ARRIVING] = turn, [TURN_ENDS] = turn},
    .next_ns = next_ns,
    .idle_until_ns = idle_until_ns,
    .messages = MESSAGE_BIT(PRESENCE_PROFILE + 1) - MESSAGE_BIT(PRESENCE_IDLE),
    .receive = receive,
    .peer_hint = presence_hint,
};
