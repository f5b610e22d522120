/* Where the kernel calls the part for the node's identity (identity_internal.h). */
#include "node/identity/identity_internal.h"
#include "node/identity/identity_rules.h"

static void tell_ports_if_due(struct node *node)
{
    if (identity_of(node)->ports_due)
        node_ports_tell(node);
}

static void record(struct node *node)
{
    node_greet_arriving_peers(node);
    node_lives_turn(node);
}

static int64_t next_ns(const struct node *node)
{
    int64_t arrive_ns = node_arrive_next_ns(node), greet_ns = identity_of(node)->greet_again_ns;
    return greet_ns != 0 && greet_ns < arrive_ns ? greet_ns : arrive_ns;
}

static int64_t idle_until_ns(const struct node *node)
{
    return identity_of(node)->ports_due || !node_lives_are_recorded(node) ? PART_STEADY : PART_IDLE;
}

static void connected(struct node *node, struct peer *peer)
{
    starts_of(node, peer)->told_known = false;
    node_ports_greeted(node, peer);
}

static bool admits(struct member *member, struct peer *from, const struct header *header, const uint8_t *bytes)
{
    (void)bytes;
    if (from == NULL || header->kind != HEADER_MESSAGE || member_lives_agree(member, from, header))
        return true;
    node_reject(member->node, REJECT_LIVES);
    return false;
}

static void stamps(const struct member *member, struct header *header)
{
    header->synced = member_lives_digest(member);
}

/* The group knows a younger life of this node: its disk was lost and its clock has been set back since. The next start
 * must count from there, or none of its requests would ever execute. */
static void overtaken(struct member *member)
{
    struct node *node = member->node;
    struct identity identity = node->identity;
    for (uint32_t i = 0; i < member->sessions.count; i++)
        if (member->sessions.sessions[i].node == node->options->id)
            identity.incarnation = member->sessions.sessions[i].incarnation;
    int error = node_identity_write(node, &identity);
    node_fail(node,
              "the group knows a later start of this node: its clock was set back after its disk was lost; "
              "start it again: %s (%s)",
              "the number of starts is corrected now", error);
}

static bool is_recorded(const struct identity *identity, const struct peer *peer)
{
    for (uint32_t i = 0; i < identity->life_count; i++)
        if (identity->lives[i].node == peer->id)
            return identity->lives[i].since >= peer->since;
    return identity->life_count == IDENTITY_LIVES_MAX;
}

static const char *check(struct node *node)
{
    if (node->arriving)
        return NULL;
    if (node->identity.incarnation < node->incarnation)
        return "IDENTITY-1 this start is not recorded, so the next one could repeat its number";
    for (const struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++)
        if (peer_is_node(peer) && peer->since > 0 && !node->lives_due && !is_recorded(&node->identity, peer))
            return "IDENTITY-2 a node that lost its disk is heard, though that loss is not recorded here";
    return NULL;
}

const struct node_part identity_part = {
    .name = "identity",
    .rules = RULE_LIST(IDENTITY_RULES),
    .check = check,
    .node_state_size = sizeof(struct own_identity),
    .peer_state_size = sizeof(struct peer_starts),
    .on_node = {[TURN_ARRIVING] = node_arrive_turn, [TURN_RECORDING] = record, [TURN_ENDS] = tell_ports_if_due},
    .on_member = {[MEMBER_OVERTAKEN] = overtaken},
    .on_peer =
        {[PEER_ON_CONNECTION] = connected, [PEER_ON_GREETING] = node_lives_greeted, [PEER_ON_SEAT] = node_lives_recall},
    .next_ns = next_ns,
    .idle_until_ns = idle_until_ns,
    .messages = MESSAGE_BIT(NODE_CARD) | MESSAGE_BIT(NODE_LIFE) | MESSAGE_BIT(NODE_KNOWN) | MESSAGE_BIT(NODE_BIRTH) |
                MESSAGE_BIT(NODE_PORTS) | MESSAGE_BIT(NODE_CLUSTER_PORTS) | MESSAGE_BIT(NODE_FRONT_PORTS),
    .messages_of_gateways = MESSAGE_BIT(NODE_PORTS),
    .receive = identity_receive,
    .admits = admits,
    .stamps = stamps,
    .open = node_open_directory,
};
