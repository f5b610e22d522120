/* A node's ports for clients, as far as its greeting does not tell them: they change while it is connected. A node
 * without a port for TLS says nothing. */
#ifndef LOCKSTEP_NODE_NODE_PORTS_H
#define LOCKSTEP_NODE_NODE_PORTS_H

#include <stdio.h>
#include <string.h>

#include "contract/message.h"

struct node;

/* `tls` is on the host of its address for clients, 0 if there is none; `plain_closed` is said of that address. */
#define NODE_PORTS_FIELDS(FIELD, S) FIELD(S, U32, tls) FIELD(S, U8, plain_closed)
MESSAGE_STRUCT(node_ports, NODE_PORTS_FIELDS)

/* Peers are told as soon as the cluster's level allows. */
void node_set_ports(struct node *node, struct node_ports ports);

/* Where it serves clients in Redis Cluster's mode: on `port` of the same host (0: none), and if `cluster_mode` on its
 * other ports too. A node that has neither says nothing. */
#define NODE_CLUSTER_PORTS_FIELDS(FIELD, S) FIELD(S, U32, port) FIELD(S, U8, cluster_mode)
MESSAGE_STRUCT(node_cluster_ports, NODE_CLUSTER_PORTS_FIELDS)

/* Before the first turn. Nothing of it is stored, so each peer is told, whatever level the
 * cluster has agreed on. */
void node_set_cluster_ports(struct node *node, struct node_cluster_ports ports);

/* The ports of a front beside RESP, on the same host; 0: closed. `front` is the CRC-32C of its name. A subject of a
 * front is told as a front without ports, whose name is the front's followed by the subject. */
#define NODE_FRONT_PORTS_FIELDS(FIELD, S) FIELD(S, U32, front) FIELD(S, U32, plain) FIELD(S, U32, tls)
MESSAGE_STRUCT(node_front_ports, NODE_FRONT_PORTS_FIELDS)
enum { NODE_FRONTS_MAX = 24 /* with their subjects */, NODE_FRONT_ADDRESS_SIZE = 72 };

/* Before the first turn, once for each front. Each peer is told, as above. */
void node_set_front_ports(struct node *node, const char *front, uint16_t plain, uint16_t tls);
/* For a front whose ports are on another host: 4 or 16 bytes. They are told as the ports of one or two subjects. */
void node_set_front_host(struct node *node, const char *front, struct span address);
/* Where that node, which may be this one, has the plain or the TLS port of a front. False: it has none, or the two have
 * not been connected since this one began. */
bool node_front_address(struct node *node, uint32_t id, const char *front, bool tls, char out[NODE_FRONT_ADDRESS_SIZE]);
/* The same for something that a front serves at some nodes only, such as a zone of DNS. */
void node_set_front_subject(struct node *node, const char *front, struct span subject);
bool node_peer_has_subject(struct node *node, uint32_t id, const char *front, struct span subject);

/* Where this node tells its peers that it serves clients; empty: nowhere. */
struct span node_client_address(const struct node *node);

/* The host of "host:port" with another port; "" where either is missing, or it does not fit. */
static inline void node_address_with_port(const char *address, uint32_t port, char *out, size_t size)
{
    size_t kept = address != NULL ? strlen(address) : 0;
    while (kept > 0 && address[kept - 1] != ':')
        kept--;
    if (kept == 0 || port == 0 || (size_t)snprintf(out, size, "%.*s%u", (int)kept, address, (unsigned)port) >= size)
        out[0] = '\0';
}

#endif
