/* A graph or a ring while it is drawn: sketch_graph.c places its nodes, and sketch_edges.c connects them. */
#ifndef LOCKSTEP_LAB_SKETCH_SKETCH_GRAPH_H
#define LOCKSTEP_LAB_SKETCH_SKETCH_GRAPH_H

#include "lab/sketch/sketch_panel.h"

struct sketch_node {
    const struct sketch_item *item;
    const char *note;
    const struct sketch_item *branch; /* the line or arrow from its parent; NULL: it is a root */
    uint32_t depth;
    double room; /* the width of it and all that is below it */
    struct sketch_point at, note_at;
    struct sketch_size size;
};

struct sketch_graph {
    const struct sketch_panel *panel;
    struct sketch_node nodes[SKETCH_NODES_MAX];
    uint32_t count, deepest;
    struct sketch_size size;
};

/* Whether the item is a line, arrow or hop between two different nodes of the graph. */
bool sketch_connects(const struct sketch_graph *graph, const struct sketch_item *item);
/* With their labels. Each bends as far as it must to pass other nodes and labels. */
void sketch_draw_edges(const struct sketch_graph *graph);
/* Says below the graph what the numbered hops are, and adds that to its size. */
void sketch_draw_hop_list(struct sketch_graph *graph);

#endif
