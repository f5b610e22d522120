/* The network of the light host: when a message arrives at whom.
 *
 * A *flat* one has a link of its own for each pair of nodes, all alike, so each copy of a multicast has its own fate.
 * In a *tree* a multicast crosses each edge once, as under IP multicast: a loss hits everybody behind that edge. Its
 * vertices are the root, 0, the nodes, 1 to member_count, and then as many routers as wanted. A node that is down still
 * forwards. What a node sends to itself arrives at once. */
#ifndef LOCKSTEP_HOST_LIGHT_LIGHT_NETWORK_H
#define LOCKSTEP_HOST_LIGHT_LIGHT_NETWORK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/heap.h"

/* The same in both directions. A crossing takes delay_ns, plus a uniform draw up to jitter_ns, plus a heavy tail, which
 * exceeds t with probability (1 + t / tail_ns) ^ -tail_shape (Pareto's of the second kind), but never an hour. */
struct light_link {
    double loss; /* 0 to 1 */
    int64_t delay_ns, jitter_ns;
    int64_t tail_ns;   /* 0: none */
    double tail_shape; /* above 0; up to 2 the variance is infinite, up to 1 the mean too */
};

struct light_shape {
    struct light_link link; /* of every pair or edge, at first */
    const uint32_t *above;  /* by vertex: the next one towards the root; copied. NULL: flat */
    uint32_t vertex_count;  /* of `above`, the root included */
};

struct light_network;

/* In a tree the edge above that vertex, else the one link that all are like. It may be changed at any time. */
struct light_link *light_network_link(struct light_network *network, uint32_t vertex);
/* Cuts or mends one direction between two nodes. What is under way still arrives. */
void light_network_cut(struct light_network *network, uint32_t from, uint32_t to, bool cut);
/* Nodes on different sides do not reach each other. At first all are on side 0. */
void light_network_side(struct light_network *network, uint32_t node, uint32_t side);

/* For the host. The network lives as long as the heap. */
struct light_network *light_network_create(struct heap *heap, const struct light_shape *shape, uint32_t node_count,
                                           uint64_t seed);
/* A message sets out; then, for each of its receivers, how long it takes. */
void light_network_send(struct light_network *network, uint32_t from);
int64_t light_network_delay_ns(struct light_network *network, uint32_t to);
#define LIGHT_LOST INT64_C(-1)

#endif
