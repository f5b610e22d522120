/* The network of the light host (light_network.h). In a tree, a message first marks its way from the sender to the
 * root; each receiver then climbs to the nearest marked vertex and marks the way back. So a multicast costs as much as
 * it has edges. */
#include "lab/light/light_network.h"

#include <math.h>

#include "base/map.h"
#include "base/panic.h"
#include "base/random.h"
#include "base/time.h"

static const double TAIL_NS_MAX = 3600.0 * NS_PER_S;

struct vertex {
    struct light_link link; /* upwards */
    uint32_t above;
    uint32_t side;
    uint64_t message; /* the last one that came this way, */
    int64_t delay_ns; /* and after how long, or LIGHT_LOST */
};

struct light_network {
    bool tree;
    uint32_t node_count, vertex_count;
    struct vertex *vertices;
    uint32_t *climbed;
    struct map cuts; /* by pair_of(): 1 is cut */
    struct random random;
    uint64_t message;
    uint32_t from;
};

struct light_network *light_network_create(struct heap *heap, const struct light_shape *shape, uint32_t node_count,
                                           uint64_t seed)
{
    bool tree = shape->above != NULL;
    uint32_t count = tree ? shape->vertex_count : node_count + 1;
    invariant(count > node_count, "a tree has a root and a vertex for each node");
    struct light_network *network = heap_alloc(heap, sizeof *network);
    struct vertex *vertices = heap_alloc(heap, count * sizeof *vertices);
    uint32_t *climbed = heap_alloc(heap, count * sizeof *climbed);
    invariant(network != NULL && vertices != NULL && climbed != NULL, "the light host has room for its network");
    *network = (struct light_network){tree, node_count, count, vertices, .climbed = climbed};
    for (uint32_t i = 0; i < count; i++) {
        vertices[i] = (struct vertex){.link = shape->link, .above = tree && i > 0 ? shape->above[i] : 0};
        invariant(vertices[i].above < count, "an edge ends at a vertex");
    }
    map_init(&network->cuts, heap);
    random_seed(&network->random, seed);
    return network;
}

struct light_link *light_network_link(struct light_network *network, uint32_t vertex)
{
    invariant(vertex < network->vertex_count, "a link is that of a vertex");
    return &network->vertices[network->tree ? vertex : 0].link;
}

static uint64_t pair_of(uint32_t from, uint32_t to)
{
    return (uint64_t)from << 32 | to;
}

void light_network_cut(struct light_network *network, uint32_t from, uint32_t to, bool cut)
{
    uint32_t *state = map_at(&network->cuts, pair_of(from, to));
    invariant(state != NULL, "the light host has room for its cuts");
    *state = cut;
}

void light_network_side(struct light_network *network, uint32_t node, uint32_t side)
{
    invariant(node >= 1 && node <= network->node_count, "a side is that of a node");
    network->vertices[node].side = side;
}

/* Above 0, up to 1. */
static double uniform(struct random *random)
{
    return (double)((random_u64(random) >> 11) + 1) * 0x1p-53;
}

static int64_t cross(struct random *random, const struct light_link *link, int64_t delay_ns)
{
    if (delay_ns == LIGHT_LOST || (link->loss > 0 && uniform(random) <= link->loss))
        return LIGHT_LOST;
    if (link->jitter_ns > 0)
        delay_ns += random_between(random, 0, link->jitter_ns);
    if (link->tail_ns > 0)
        delay_ns += (int64_t)fmin((double)link->tail_ns * (pow(uniform(random), -1 / link->tail_shape) - 1),
                                  TAIL_NS_MAX);
    return delay_ns + link->delay_ns;
}

void light_network_send(struct light_network *network, uint32_t from)
{
    network->from = from;
    network->message++;
    int64_t delay_ns = 0;
    for (uint32_t at = from; network->tree; at = network->vertices[at].above) {
        struct vertex *vertex = &network->vertices[at];
        invariant(vertex->message != network->message, "a tree has no cycle");
        vertex->message = network->message;
        vertex->delay_ns = delay_ns;
        if (at == 0)
            break;
        delay_ns = cross(&network->random, &vertex->link, delay_ns);
    }
}

static int64_t through_tree(struct light_network *network, uint32_t to)
{
    uint32_t count = 0, at = to;
    for (; network->vertices[at].message != network->message; at = network->vertices[at].above) {
        invariant(count < network->vertex_count, "a tree has no cycle");
        network->climbed[count++] = at;
    }
    int64_t delay_ns = network->vertices[at].delay_ns;
    while (count > 0) {
        struct vertex *vertex = &network->vertices[network->climbed[--count]];
        vertex->message = network->message;
        vertex->delay_ns = delay_ns = cross(&network->random, &vertex->link, delay_ns);
    }
    return delay_ns;
}

int64_t light_network_delay_ns(struct light_network *network, uint32_t to)
{
    uint32_t from = network->from;
    if (to == from)
        return 0;
    if (to < 1 || to > network->node_count || network->vertices[to].side != network->vertices[from].side ||
        map_get(&network->cuts, pair_of(from, to)) == 1)
        return LIGHT_LOST;
    return network->tree ? through_tree(network, to) : cross(&network->random, &network->vertices[0].link, 0);
}
