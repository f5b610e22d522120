/* Connections that are made when they are needed (node_links.h). The part presence/ decides which those are.
 *
 * A message for such a peer waits until the connection is up. If the peer does not answer, or too much is waiting, it
 * is lost, which its sender has to tolerate in any case. */
#include "base/time.h"
#include "node/kernel/node_internal.h"

enum { WAITING_BYTES_MAX = 1 << 20 };

bool peer_is_wanted(const struct node *node, const struct peer *peer)
{
    return !peer->on_demand || (peer->needed_ns != 0 && node->now_ns - peer->needed_ns < PEER_IDLE_S * NS_PER_S);
}

bool node_has_peer(const struct node *node, uint32_t id)
{
    return node_peer_of(node, id) != NULL;
}

bool node_peer_is_wanted(const struct node *node, uint32_t id)
{
    const struct peer *peer = node_peer_of(node, id);
    return peer == NULL || peer_is_wanted(node, peer);
}

bool node_peer_is_on_demand(const struct node *node, uint32_t id)
{
    const struct peer *peer = node_peer_of(node, id);
    return peer != NULL && peer->on_demand;
}

bool node_peer_is_dormant(const struct node *node, uint32_t id)
{
    const struct peer *peer = node_peer_of(node, id);
    return peer != NULL && peer_is_dormant(peer);
}

uint64_t node_link_changes(const struct node *node)
{
    return node->link_changes;
}

void node_peer_need(struct node *node, uint32_t id)
{
    struct peer *peer = node_peer_of(node, id);
    if (peer == NULL)
        return;
    node->link_changes += !peer->connected && !peer_is_wanted(node, peer);
    peer->needed_ns = node->now_ns;
}

void peer_drop_waiting(struct peer *peer)
{
    if (peer->waiting.heap != NULL)
        buffer_free(&peer->waiting);
}

void node_send_later(struct node *node, struct peer *peer, struct span message)
{
    node_peer_need(node, peer->id);
    peer->waiting.heap = node->heap;
    if (peer->waiting.size + message.size > WAITING_BYTES_MAX ||
        !buffer_append(&peer->waiting, message.data, message.size))
        peer->dropped++;
}

void node_send_waiting(struct node *node, struct peer *peer)
{
    struct header header;
    for (size_t at = 0; at < peer->waiting.size; at += HEADER_SIZE + header.length) {
        header_decode(peer->waiting.data + at, &header);
        node_send(node, NULL, peer->id, span_of(peer->waiting.data + at, HEADER_SIZE + header.length), NULL);
    }
    peer_drop_waiting(peer);
}

uint64_t node_peer_latest_start(const struct node *node, uint32_t id)
{
    const struct peer *peer = node_peer_of(node, id);
    if (peer == NULL)
        return 0;
    return !peer->connected && peer->told_start > peer->incarnation ? peer->told_start : peer->incarnation;
}
