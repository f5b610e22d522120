/* Telling peers of ports for clients (node_ports.h). */
#include "node/node_ports.h"

#include "base/crc32c.h"
#include "node/identity/identity_internal.h"
#include "node/node_memory_limit.h"

/* A peer is told when it connects, which may have been before the host has opened its ports. */
static void tell_those_connected(struct node *node, bool *due)
{
    for (uint32_t i = 0; i < node->peer_count; i++) {
        if (node->peers[i].connected) {
            *due = identity_of(node)->ports_due = true;
            node_wake_parts(node);
            return;
        }
    }
}

void node_set_ports(struct node *node, struct node_ports ports)
{
    identity_of(node)->ports_due |= ports.tls != identity_of(node)->ports.tls ||
                                    ports.plain_closed != identity_of(node)->ports.plain_closed;
    identity_of(node)->ports = ports;
    node_wake_parts(node);
}

void node_set_cluster_ports(struct node *node, struct node_cluster_ports ports)
{
    const struct node_cluster_ports old = identity_of(node)->cluster_ports;
    identity_of(node)->cluster_ports = ports;
    if (ports.port != old.port || ports.cluster_mode != old.cluster_mode)
        tell_those_connected(node, &identity_of(node)->cluster_ports_due);
}

void node_announce_memory_limit(struct node *node)
{
    node_lives_announce(node);
}

/* ---- other fronts ---- */

static uint32_t front_number(const char *front)
{
    return crc32c(0, front, strlen(front));
}

/* The place of that front, or the count. */
static uint32_t front_place(const struct front_ports *fronts, uint32_t front)
{
    uint32_t place = 0;
    while (place < fronts->count && fronts->list[place].front != front)
        place++;
    return place;
}

static void note_front(struct front_ports *fronts, struct node_front_ports ports)
{
    uint32_t place = front_place(fronts, ports.front);
    if (place == NODE_FRONTS_MAX)
        return;
    fronts->list[place] = ports;
    fronts->count += place == fronts->count;
}

static void note_own_front(struct node *node, struct node_front_ports ports)
{
    note_front(&identity_of(node)->fronts, ports);
    tell_those_connected(node, &identity_of(node)->front_ports_due);
}

void node_set_front_ports(struct node *node, const char *front, uint16_t plain, uint16_t tls)
{
    note_own_front(node, (struct node_front_ports){front_number(front), plain, tls});
}

void node_front_ports_told(struct node *node, struct peer *from, const struct node_front_ports *ports)
{
    note_front(&starts_of(node, from)->fronts, *ports);
}

static uint32_t subject_number(const char *front, struct span subject)
{
    return crc32c(front_number(front), subject.data, subject.size);
}

static uint32_t host_number(const char *front, size_t size, size_t half)
{
    return subject_number(front, span_of((const uint8_t[]){0, (uint8_t)size, (uint8_t)half}, 3));
}

void node_set_front_host(struct node *node, const char *front, struct span address)
{
    uint8_t bytes[16] = {0};
    memcpy(bytes, address.data, address.size);
    for (size_t half = 0; 8 * half < address.size; half++)
        note_own_front(node, (struct node_front_ports){host_number(front, address.size, half),
                                                       load_u32(bytes + 8 * half), load_u32(bytes + 8 * half + 4)});
}

/* As "host:". False: the front has none of its own. */
static bool print_host(const struct front_ports *fronts, const char *front, char out[NODE_FRONT_ADDRESS_SIZE])
{
    size_t size = front_place(fronts, host_number(front, 4, 0)) < fronts->count ? 4 : 16;
    uint8_t bytes[16];
    for (size_t half = 0; 8 * half < size; half++) {
        uint32_t place = front_place(fronts, host_number(front, size, half));
        if (place == fronts->count)
            return false;
        store_u32(bytes + 8 * half, fronts->list[place].plain);
        store_u32(bytes + 8 * half + 4, fronts->list[place].tls);
    }
    if (size == 4)
        snprintf(out, NODE_FRONT_ADDRESS_SIZE, "%u.%u.%u.%u:", bytes[0], bytes[1], bytes[2], bytes[3]);
    for (size_t i = 0, at = 0; size == 16 && i < size; i += 2)
        at += (size_t)snprintf(out + at, NODE_FRONT_ADDRESS_SIZE - at, "%c%x%s", i == 0 ? '[' : ':',
                               (unsigned)(bytes[i] << 8 | bytes[i + 1]), i == 14 ? "]:" : "");
    return true;
}

bool node_front_address(struct node *node, uint32_t id, const char *front, bool tls, char out[NODE_FRONT_ADDRESS_SIZE])
{
    const struct peer *peer = id != node->options->id ? node_peer_of(node, id) : NULL;
    out[0] = '\0';
    if (peer == NULL && id != node->options->id)
        return false;
    const struct front_ports *fronts = peer != NULL ? &starts_of(node, peer)->fronts : &identity_of(node)->fronts;
    uint32_t place = front_place(fronts, front_number(front));
    char own[NODE_FRONT_ADDRESS_SIZE];
    const char *usual = peer != NULL ? peer->client_address : node->options->client_address;
    if (place < fronts->count)
        node_address_with_port(print_host(fronts, front, own) ? own : usual,
                               (uint16_t)(tls ? fronts->list[place].tls : fronts->list[place].plain), out,
                               NODE_FRONT_ADDRESS_SIZE);
    return out[0] != '\0';
}

void node_set_front_subject(struct node *node, const char *front, struct span subject)
{
    note_own_front(node, (struct node_front_ports){.front = subject_number(front, subject)});
}

bool node_peer_has_subject(struct node *node, uint32_t id, const char *front, struct span subject)
{
    const struct peer *peer = node_peer_of(node, id);
    const struct front_ports *fronts = peer != NULL ? &starts_of(node, peer)->fronts : NULL;
    return fronts != NULL && front_place(fronts, subject_number(front, subject)) < fronts->count;
}

static void tell_front_ports(struct node *node)
{
    struct own_identity *own = identity_of(node);
    own->front_ports_due = false;
    for (uint32_t i = 0; i < node->peer_count && node_can(node)->join_cluster; i++)
        if (peer_is_node(&node->peers[i]))
            for (uint32_t place = 0; place < own->fronts.count; place++)
                identity_send(node, &node->peers[i], NODE_FRONT_PORTS, &own->fronts.list[place]);
}

/* ---- telling ---- */

void node_ports_greeted(struct node *node, struct peer *peer)
{
    struct own_identity *own = identity_of(node);
    node_ports_told(peer, &(struct node_ports){0});
    node_cluster_ports_told(peer, &(struct node_cluster_ports){0});
    own->cluster_ports_due = own->cluster_ports.port != 0 || own->cluster_ports.cluster_mode != 0;
    starts_of(node, peer)->fronts.count = 0;
    own->front_ports_due = own->fronts.count > 0;
    own->ports_due |= own->ports.tls != 0 || own->cluster_ports_due || own->front_ports_due;
}

/* No node names a gateway to its clients, and a gateway names no node. */
static void tell_cluster_ports(struct node *node)
{
    identity_of(node)->cluster_ports_due = false;
    for (uint32_t i = 0; i < node->peer_count && node_can(node)->join_cluster; i++)
        if (peer_is_node(&node->peers[i]))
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
    if (identity_of(node)->front_ports_due)
        tell_front_ports(node);
    identity_of(node)->ports_due = false;
    for (uint32_t i = 0; i < node->peer_count; i++)
        identity_send(node, &node->peers[i], NODE_PORTS, &identity_of(node)->ports);
}

void node_ports_told(struct peer *from, const struct node_ports *ports)
{
    node_address_with_port(from->client_address, (uint16_t)ports->tls, from->tls_address, sizeof from->tls_address);
    from->plain_closed = ports->plain_closed != 0;
}

struct span node_client_address(const struct node *node)
{
    return span_string(node->options->client_address != NULL ? node->options->client_address : "");
}
