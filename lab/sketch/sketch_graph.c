/* Where the nodes of a graph or a ring stand (sketch_graph.h).
 *
 * The first edge that leads to a node makes it the child of another, unless that closes a cycle. So the nodes form
 * trees, which stand side by side, each node above the middle of its children. */
#include "lab/sketch/sketch_graph.h"

#include <math.h>

enum { LEVEL_HEIGHT = 78, MARGIN = 16, NODE_GAP = 22, NODE_ROOM_MIN = 72 };
enum { RING_RADIUS = 190, SMALL_RING_RADIUS = 125, SMALL_RING = 12, RING_DOTS_MAX = 64 };

bool sketch_connects(const struct sketch_graph *graph, const struct sketch_item *item)
{
    return (item->kind == SKETCH_LINE || item->kind == SKETCH_ARROW || item->kind == SKETCH_HOP) && item->a >= 1 &&
           item->a <= graph->count && item->b >= 1 && item->b <= graph->count && item->a != item->b;
}

static void gather(struct sketch_graph *graph)
{
    SKETCH_EACH (item, graph->panel) {
        if (item->kind == SKETCH_NODE && graph->count < SKETCH_NODES_MAX)
            graph->nodes[graph->count++] = (struct sketch_node){
                .item = item,
                .note = "",
                .size = {fmax(SKETCH_BOX_HEIGHT, ceil(sketch_text_width(item->text)) + 10), SKETCH_BOX_HEIGHT}};
        if (item->kind == SKETCH_NOTE && item->a >= 1 && item->a <= graph->count)
            graph->nodes[item->a - 1].note = item->text;
    }
}

/* ---- trees ---- */

/* Counted from 1; 0: it has none. */
static uint32_t parent_of(const struct sketch_graph *graph, uint32_t node)
{
    return graph->nodes[node - 1].branch != NULL ? graph->nodes[node - 1].branch->a : 0;
}

/* Returns the greatest depth. */
static uint32_t find_trees(struct sketch_graph *graph)
{
    SKETCH_EACH (item, graph->panel) {
        if (!sketch_connects(graph, item) || item->kind == SKETCH_HOP || item->c != 0 || parent_of(graph, item->b) != 0)
            continue;
        uint32_t above = item->a;
        while (above != 0 && above != item->b)
            above = parent_of(graph, above);
        graph->nodes[item->b - 1].branch = above == 0 ? item : NULL;
    }
    uint32_t deepest = 0;
    for (uint32_t node = 1; node <= graph->count; node++) {
        for (uint32_t above = parent_of(graph, node); above != 0; above = parent_of(graph, above))
            graph->nodes[node - 1].depth++;
        deepest = graph->nodes[node - 1].depth > deepest ? graph->nodes[node - 1].depth : deepest;
    }
    return deepest;
}

static double room_of_children(const struct sketch_graph *graph, uint32_t parent)
{
    double room = 0;
    for (uint32_t node = 1; node <= graph->count; node++)
        room += parent_of(graph, node) == parent ? graph->nodes[node - 1].room : 0;
    return room;
}

/* The note of a node in the lowest row stands below it, and any other on its right, where fewer edges run. */
static void measure_node(struct sketch_graph *graph, uint32_t number)
{
    struct sketch_node *node = &graph->nodes[number - 1];
    double below = room_of_children(graph, number), note = sketch_text_width(node->note);
    double own = node->depth < graph->deepest && note > 0 ? node->size.width + 2 * note : fmax(node->size.width, note);
    double label = node->branch != NULL ? sketch_text_width(node->branch->text) * 1.3 : 0;
    node->room = fmax(fmax(below, NODE_ROOM_MIN), fmax(own, label) + NODE_GAP);
}

static void place_children(struct sketch_graph *graph, uint32_t parent, double middle)
{
    double x = middle - room_of_children(graph, parent) / 2;
    for (uint32_t number = 1; number <= graph->count; number++) {
        struct sketch_node *node = &graph->nodes[number - 1];
        if (parent_of(graph, number) != parent)
            continue;
        node->at = node->note_at = (struct sketch_point){x + node->room / 2, MARGIN + node->depth * LEVEL_HEIGHT};
        if (node->depth < graph->deepest)
            node->note_at.x += (node->size.width + sketch_text_width(node->note)) / 2 + 6;
        else
            node->note_at.y += node->note[0] != '\0' ? SKETCH_BOX_HEIGHT - 2 : 0;
        graph->size.height = fmax(graph->size.height, node->note_at.y + MARGIN);
        x += node->room;
    }
}

static void place_trees(struct sketch_graph *graph)
{
    uint32_t deepest = graph->deepest = find_trees(graph);
    for (uint32_t depth = deepest + 1; depth-- > 0;)
        for (uint32_t node = 1; node <= graph->count; node++)
            if (graph->nodes[node - 1].depth == depth)
                measure_node(graph, node);
    graph->size.width = room_of_children(graph, 0) + 2 * MARGIN;
    place_children(graph, 0, graph->size.width / 2);
    for (uint32_t depth = 0; depth < deepest; depth++)
        for (uint32_t node = 1; node <= graph->count; node++)
            if (graph->nodes[node - 1].depth == depth)
                place_children(graph, node, graph->nodes[node - 1].at.x);
}

/* ---- rings ---- */

static void draw_circle(const struct sketch_panel *panel, struct sketch_point at, double radius, const char *class)
{
    if (panel->out != NULL)
        fprintf(panel->out, "<circle class=\"%s\" cx=\"%.1f\" cy=\"%.1f\" r=\"%.1f\"/>\n", class, panel->left + at.x,
                panel->top + at.y, radius);
}

/* Notes stand outside. Returns how far the node and its note reach from the middle. */
static struct sketch_point place_on_ring(struct sketch_node *node, uint32_t places, double radius)
{
    struct sketch_point way = sketch_on_circle((double)(node->item->a % places) / places);
    double note = sketch_text_width(node->note);
    node->at = node->note_at = (struct sketch_point){way.x * radius, way.y * radius};
    if (fabs(way.x) < 0.1)
        node->note_at.y += note > 0 ? way.y * SKETCH_BOX_HEIGHT : 0;
    else
        node->note_at.x += copysign((node->size.width + note) / 2 + 6, way.x);
    return (struct sketch_point){fmax(fabs(node->at.x) + node->size.width / 2, fabs(node->note_at.x) + note / 2),
                                 fabs(node->note_at.y)};
}

static void draw_ring(struct sketch_graph *graph)
{
    uint32_t places = graph->panel->head->a > 0 ? graph->panel->head->a : 1;
    double radius = places <= SMALL_RING ? SMALL_RING_RADIUS : RING_RADIUS;
    struct sketch_point middle = {radius, radius};
    for (struct sketch_node *node = graph->nodes; node < graph->nodes + graph->count; node++) {
        struct sketch_point reach = place_on_ring(node, places, radius);
        middle = (struct sketch_point){fmax(middle.x, reach.x), fmax(middle.y, reach.y)};
    }
    middle = (struct sketch_point){ceil(middle.x) + 2, ceil(middle.y) + MARGIN};
    for (struct sketch_node *node = graph->nodes; node < graph->nodes + graph->count; node++) {
        node->at = (struct sketch_point){node->at.x + middle.x, node->at.y + middle.y};
        node->note_at = (struct sketch_point){node->note_at.x + middle.x, node->note_at.y + middle.y};
    }
    graph->size = (struct sketch_size){2 * middle.x, 2 * middle.y};
    if (graph->panel->head->b != 0)
        return;
    draw_circle(graph->panel, middle, radius, "rule hollow");
    for (uint32_t place = 0; places <= RING_DOTS_MAX && place < places; place++) {
        struct sketch_point way = sketch_on_circle((double)place / places);
        draw_circle(graph->panel, (struct sketch_point){middle.x + way.x * radius, middle.y + way.y * radius}, 2,
                    "dim");
    }
}

struct sketch_size sketch_draw_graph(const struct sketch_panel *panel)
{
    struct sketch_graph graph = {.panel = panel};
    gather(&graph);
    if (panel->head->kind == SKETCH_RING)
        draw_ring(&graph);
    else
        place_trees(&graph);
    if (panel->out != NULL)
        sketch_draw_edges(&graph);
    for (const struct sketch_node *node = graph.nodes; node < graph.nodes + graph.count; node++) {
        enum sketch_tone tone = node->item->tone;
        sketch_box(panel, node->at, node->size, tone >= SKETCH_BLUE ? tone : SKETCH_GREY, node->item->text);
        if (node->note[0] != '\0')
            sketch_box(panel, node->note_at, (struct sketch_size){sketch_text_width(node->note), 14}, SKETCH_PLAIN, "");
        sketch_centred(panel, node->note_at, tone == SKETCH_RED ? "grave" : "remark", node->note);
    }
    sketch_draw_hop_list(&graph);
    return graph.size;
}
