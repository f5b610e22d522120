/* Clients that the directory enrols and expels (service/directory/directory.h).
 *
 * Each has a slot among the peers, behind those of the options, and its key is known to the door of proofs, from the
 * moment at which the node has noted the directory that lists it; a restart enrols those of the note before anything is
 * received. Who is expelled, or enrolled again under another key, loses slot, key and connection. */
#include <string.h>

#include "node/gateway/gateway_internal.h"

static bool stays(const struct node *node, const struct peer *peer)
{
    const struct directory_client *client = directory_client(&node->directory, peer->id);
    return client != NULL && memcmp(client->key, peer->key, sizeof peer->key) == 0;
}

static void enrol(struct node *node, const struct directory_client *client)
{
    /* An id that is enrolled and admitted at the same moment belongs to the node, which must not be its own peer. */
    if (client->node == node_id(node) && node->options->groups[0].served_by == NULL)
        return;
    struct peer *peer = node_peer_add(node, client->node);
    if (peer == NULL)
        return;
    peer->kind = PEER_KIND_ENROLLED;
    if (directory_client_has_key(client))
        node_peer_key(node, peer, client->key);
}

void node_enrol_clients(struct node *node)
{
    for (uint32_t i = 0; i < node->peer_count; i++) {
        struct peer *peer = &node->peers[i];
        if (peer->id != 0 && peer->kind == PEER_KIND_ENROLLED && !stays(node, peer))
            node_peer_remove(node, peer);
    }
    /* One that the options name already keeps the key that it has from there. */
    for (uint32_t i = 0; i < node->directory.client_count; i++)
        if (node_peer_of(node, node->directory.clients[i].node) == NULL) enrol(node, &node->directory.clients[i]);
}

bool node_peer_welcome(const struct node *node, uint32_t id)
{
    const struct peer *peer = node_peer_of(node, id);
    return peer != NULL && peer->connected;
}
