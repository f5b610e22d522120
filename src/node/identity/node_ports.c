/* Telling peers of ports for clients (node_ports.h). */
#include "node/node_ports.h"

#include "node/identity/identity_internal.h"

void node_set_ports(struct node *node, struct node_ports ports)
{
    identity_of(node)->ports_due |= ports.tls != identity_of(node)->ports.tls ||
                                    ports.plain_closed != identity_of(node)->ports.plain_closed;
    identity_of(node)->ports = ports;
}

void node_set_cluster_ports(struct node *node, struct node_cluster_ports ports)
{
    identity_of(node)->cluster_ports = ports;
}

void node_ports_greeted(struct node *node, struct peer *peer)
{
    struct own_identity *own = identity_of(node);
    node_ports_told(peer, &(struct node_ports){0});
    node_cluster_ports_told(peer, &(struct node_cluster_ports){0});
    own->cluster_ports_due = own->cluster_ports.port != 0 || own->cluster_ports.cluster_mode != 0;
    own->ports_due |= own->ports.tls != 0 || own->cluster_ports_due;
}

/* No node names a gateway to its clients, and a gateway names no node. */
static void tell_cluster_ports(struct node *node)
{
    identity_of(node)->cluster_ports_due = false;
    for (uint32_t i = 0; i < node->peer_count && node->options->groups[0].served_by == NULL; i++)
        if (peer_is_node(&node->peers[i]) && node->peers[i].card.level >= LEVEL_REDIS_8)
            identity_send(node, &node->peers[i], NODE_CLUSTER_PORTS, &identity_of(node)->cluster_ports);
}

void node_cluster_ports_told(struct peer *from, const struct node_cluster_ports *ports)
{
    from->cluster_port = (uint16_t)ports->port;
    from->cluster_mode = ports->cluster_mode != 0;
}

void node_ports_tell(struct node *node)
{
    if (identity_of(node)->cluster_ports_due)
        tell_cluster_ports(node);
    /* A gateway does not know the cluster's level, and goes by what each member speaks. */
    if (node->options->groups[0].served_by == NULL && node_level(node) < LEVEL_OPERATED)
        return;
    identity_of(node)->ports_due = false;
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (node->peers[i].card.level >= LEVEL_OPERATED)
            identity_send(node, &node->peers[i], NODE_PORTS, &identity_of(node)->ports);
}

void node_ports_told(struct peer *from, const struct node_ports *ports)
{
    node_address_with_port(from->client_address, (uint16_t)ports->tls, from->tls_address, sizeof from->tls_address);
    from->plain_closed = ports->plain_closed != 0;
}
