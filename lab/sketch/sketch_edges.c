/* The lines, arrows and hops of a graph (sketch_graph.h). Each is a parabola, and tries a few bends and places for its
 * label. It takes the first that meets the fewest nodes, notes and earlier labels. */
#include <math.h>
#include <string.h>

#include "lab/sketch/sketch_graph.h"

enum { EDGES_MAX = 256, STEPS = 64, LABEL_HEIGHT = 16, NUMBER_SIZE = 12 };
enum { NEAR = 48, FIRST_WIDE_BEND = 5 }; /* a hop between near nodes swings out, or its number would hide it */

struct edge {
    const struct sketch_item *item;
    struct sketch_point from, control, to, label;
    struct sketch_size size; /* of its label */
    uint32_t number;         /* of a hop; else 0 */
};

struct edges {
    const struct sketch_graph *graph;
    struct edge edges[EDGES_MAX];
    uint32_t count;
};

static struct sketch_point between(struct sketch_point a, struct sketch_point b, double t)
{
    return (struct sketch_point){a.x + t * (b.x - a.x), a.y + t * (b.y - a.y)};
}

static struct sketch_point point_on(const struct edge *edge, double t)
{
    return between(between(edge->from, edge->control, t), between(edge->control, edge->to, t), t);
}

static bool meet(struct sketch_point a, struct sketch_size of_a, struct sketch_point b, struct sketch_size of_b)
{
    return of_b.width > 0 && fabs(a.x - b.x) < (of_a.width + of_b.width) / 2 &&
           fabs(a.y - b.y) < (of_a.height + of_b.height) / 2;
}

/* What a box of that size covers there. The ends of `spared` do not count; it may be NULL. */
static uint32_t count_covered(const struct edges *edges, struct sketch_point at, struct sketch_size size,
                              const struct sketch_item *spared)
{
    const struct sketch_graph *graph = edges->graph;
    uint32_t count = at.x < size.width / 2 || at.x > graph->size.width - size.width / 2 || at.y < size.height / 2 ||
                     at.y > graph->size.height - size.height / 2;
    for (uint32_t i = 0; i < graph->count; i++) {
        const struct sketch_node *node = &graph->nodes[i];
        if (spared == NULL || (i + 1 != spared->a && i + 1 != spared->b))
            count += meet(at, size, node->at, node->size);
        count += meet(at, size, node->note_at, (struct sketch_size){sketch_text_width(node->note), LABEL_HEIGHT});
    }
    for (const struct edge *edge = edges->edges; edge < edges->edges + edges->count; edge++)
        count += meet(at, size, edge->label, edge->size);
    return count;
}

/* A positive bend goes to the right of the way, which on a ring is inwards for what goes clockwise. */
static uint32_t try_route(const struct edges *edges, struct edge *edge, double bend, double along)
{
    double x = edge->to.x - edge->from.x, y = edge->to.y - edge->from.y, length = fmax(1, sqrt(x * x + y * y));
    struct sketch_point middle = between(edge->from, edge->to, 0.5);
    edge->control = (struct sketch_point){middle.x - y / length * bend, middle.y + x / length * bend};
    edge->label = point_on(edge, along);
    uint32_t cost = edge->size.width > 0 ? 8 * count_covered(edges, edge->label, edge->size, NULL) : 0;
    for (int step = 1; step < STEPS; step += 2)
        cost += count_covered(edges, point_on(edge, (double)step / STEPS), (struct sketch_size){6, 6}, edge->item);
    for (const struct edge *other = edges->edges; other < edges->edges + edges->count; other++)
        cost += 8u * (other->item->a + other->item->b == edge->item->a + edge->item->b &&
                      meet(other->control, (struct sketch_size){16, 16}, edge->control, (struct sketch_size){16, 16}));
    return cost;
}

static void route(const struct edges *edges, struct edge *edge)
{
    static const double bends[] = {0, 32, -32, 66, -66, 100, -100, 140, -140, 200, -200};
    static const double places[] = {0.5, 0.62, 0.38, 0.72};
    bool straight = edges->graph->nodes[edge->item->b - 1].branch == edge->item;
    size_t bend_count = straight ? 1 : sizeof bends / sizeof bends[0];
    uint32_t least = UINT32_MAX;
    struct edge tried = *edge;
    bool near = meet(edge->from, (struct sketch_size){NEAR, NEAR}, edge->to, (struct sketch_size){NEAR, NEAR});
    for (size_t bend = edge->number == 0 ? 0 : near ? FIRST_WIDE_BEND : 1; bend < bend_count && least > 0; bend++)
        for (size_t place = 0; place < sizeof places / sizeof places[0] && least > 0; place++) {
            uint32_t cost = try_route(edges, &tried, bends[bend], places[place]);
            if (cost < least) {
                least = cost;
                *edge = tried;
            }
        }
}

/* How far along the edge it leaves the node at its beginning, or reaches the one at its end. */
static double rim_of(const struct edge *edge, const struct sketch_node *node, bool at_end)
{
    int step = 0;
    while (step < 2 * STEPS &&
           meet(point_on(edge, fabs(at_end - step / (4.0 * STEPS))), (struct sketch_size){3, 3}, node->at, node->size))
        step++;
    return fabs(at_end - step / (4.0 * STEPS));
}

static void draw_edge(const struct sketch_graph *graph, const struct edge *edge)
{
    const struct sketch_panel *panel = graph->panel;
    const struct sketch_item *item = edge->item;
    double first = rim_of(edge, &graph->nodes[item->a - 1], false), last = rim_of(edge, &graph->nodes[item->b - 1], true);
    struct sketch_point points[] = {
        point_on(edge, first),
        between(between(edge->from, edge->control, first), between(edge->control, edge->to, first), last),
        point_on(edge, last)};
    for (size_t i = 0; i < 3; i++)
        points[i] = (struct sketch_point){panel->left + points[i].x, panel->top + points[i].y};
    fprintf(panel->out, "<path class=\"%s m%d\"%s d=\"M%.1f %.1fQ%.1f %.1f %.1f %.1f\"/>",
            edge->number > 0 ? "hop" : "arrow", sketch_colour(item->tone),
            item->c != 0 ? " stroke-dasharray=\"5 4\"" : "", points[0].x, points[0].y, points[1].x, points[1].y,
            points[2].x, points[2].y);
    if (item->kind != SKETCH_LINE) {
        fprintf(panel->out, "<path class=\"f%d\" d=\"M1 0l-10 -4.5v9z\" transform=\"", sketch_colour(item->tone));
        sketch_write_heading(panel->out, points[1], points[2]);
        fputs("\"/>", panel->out);
    }
    putc('\n', panel->out);
}

static const char *label_of(const struct edge *edge, char number[NUMBER_SIZE])
{
    snprintf(number, NUMBER_SIZE, "%u", edge->number);
    return edge->number > 0 ? number : edge->item->text;
}

void sketch_draw_edges(const struct sketch_graph *graph)
{
    struct edges edges = {.graph = graph};
    char number[NUMBER_SIZE];
    uint32_t hops = 0;
    SKETCH_EACH (item, graph->panel) {
        if (!sketch_connects(graph, item) || edges.count == EDGES_MAX)
            continue;
        struct edge edge = {.item = item, .from = graph->nodes[item->a - 1].at, .to = graph->nodes[item->b - 1].at};
        edge.number = item->kind == SKETCH_HOP ? ++hops : 0;
        double width = sketch_text_width(label_of(&edge, number));
        edge.size = (struct sketch_size){width > 0 ? width + (edge.number > 0 ? 8 : 4) : 0, LABEL_HEIGHT};
        route(&edges, &edge);
        edges.edges[edges.count++] = edge;
        draw_edge(graph, &edge);
    }
    for (const struct edge *edge = edges.edges; edge < edges.edges + edges.count; edge++)
        if (edge->size.width > 0)
            sketch_box(graph->panel, edge->label, edge->size, edge->number > 0 ? edge->item->tone : SKETCH_PLAIN,
                       label_of(edge, number));
}

/* Hops in a row that have the same words share a line. */
void sketch_draw_hop_list(struct sketch_graph *graph)
{
    uint32_t first = 1, last = 0;
    SKETCH_EACH (item, graph->panel) {
        if (item->kind != SKETCH_HOP || !sketch_connects(graph, item))
            continue;
        const struct sketch_item *next = item + 1;
        last++;
        if (next < graph->panel->end && next->kind == SKETCH_HOP && sketch_connects(graph, next) &&
            next->c == item->c && strcmp(next->text, item->text) == 0)
            continue;
        char line[SKETCH_LINE_SIZE], range[NUMBER_SIZE + 4] = "", class[16];
        if (last > first)
            snprintf(range, sizeof range, "–%u", last);
        snprintf(line, sizeof line, "%u%s: %s%s", first, range, item->text, item->c != 0 ? ", lost" : "");
        snprintf(class, sizeof class, "said t%d", sketch_colour(item->tone));
        graph->size.height += SKETCH_LEADING;
        sketch_text(graph->panel, (struct sketch_point){0, graph->size.height - 6}, class, line);
        graph->size.width = fmax(graph->size.width, sketch_text_width(line));
        first = last + 1;
    }
}
