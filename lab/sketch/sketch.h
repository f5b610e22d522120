/* Pictures of structure: tables of coloured cells, graphs, rings, time lines and maps. A sketch says what there is, and
 * the layout is computed when it is drawn. Scripts make one with `draw`, and measurements with these functions.
 *
 * A sketch is a list of items. An item of the first five kinds begins a panel, and the items after it belong to that.
 *
 *     sketch_add(sketch, (struct sketch_item){.kind = SKETCH_TABLE}, "RAID %u", level);
 *     sketch_row(sketch);
 *     sketch_cell(sketch, SKETCH_AMBER, "P%u", stripe);
 *     sketch_write_svg(sketch, span_string("the disks"), file);
 *
 * Any list of items can be drawn: one that makes no sense in its panel is left out. Texts are escaped. The layout uses
 * only arithmetic and square roots, whose results are the same on every platform. */
#ifndef LOCKSTEP_LAB_SKETCH_SKETCH_H
#define LOCKSTEP_LAB_SKETCH_SKETCH_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "base/bytes.h"

enum {
    SKETCH_ITEMS_MAX = 2048,
    SKETCH_TEXT_SIZE = 200,
    SKETCH_COLUMNS_MAX = 80, /* of a table */
    SKETCH_NODES_MAX = 64,   /* of a graph or ring; also lanes, and marks, of a time line */
    SKETCH_NUMBER_MAX = 1000000000,
};

/* What the numbers a, b, c and d of an item mean. Nodes, lanes and marks are counted from 1 in their panel. */
enum sketch_kind {
    SKETCH_TABLE,
    SKETCH_GRAPH,    /* a node stands below the one from which its first line or arrow comes */
    SKETCH_RING,     /* with a places; b: 1 if the ring itself is not drawn */
    SKETCH_TIMELINE, /* whose unit is the text of its SKETCH_NOTE */
    SKETCH_MAP,      /* a square of 100 by 100, with its origin at the bottom left */
    SKETCH_ROW,
    SKETCH_CELL,
    SKETCH_NODE,  /* at place a of a ring; b: the member that it stands for, or 0 */
    SKETCH_NOTE,  /* beside node a */
    SKETCH_LINE,  /* from node a to node b */
    SKETCH_ARROW, /* the same; c: 1 if it is dashed */
    SKETCH_HOP,   /* a message from node a to node b, which gets the next number; c: 1 if it was lost */
    SKETCH_LANE,
    SKETCH_MARK,     /* in lane a, from time b to time c; d: the mark from which a line leads to it, or 0 */
    SKETCH_AREA,     /* from a to b across, and from c to d upwards */
    SKETCH_REMARK,   /* below the panel */
    SKETCH_MESSAGES, /* stands for the hops of a run whose names it lists (lab/diagram/diagram_drawings.c) */
    SKETCH_KINDS
};

/* The colours are those of a diagram, in the order of its palette. A plain or bold cell has no box. */
enum sketch_tone {
    SKETCH_PLAIN,
    SKETCH_BOLD,
    SKETCH_BLUE,
    SKETCH_AMBER,
    SKETCH_GREEN,
    SKETCH_PINK,
    SKETCH_PURPLE,
    SKETCH_RED,
    SKETCH_TEAL,
    SKETCH_GREY,
    SKETCH_TONES
};
extern const char *const sketch_tone_names[SKETCH_TONES];

struct sketch_item {
    enum sketch_kind kind;
    enum sketch_tone tone;
    uint32_t a, b, c, d;
    char text[SKETCH_TEXT_SIZE];
};

/* All zeros is an empty one. It is too large for the stack. */
struct sketch {
    uint32_t count;
    bool overflowed; /* items were left out, which the picture says */
    struct sketch_item items[SKETCH_ITEMS_MAX];
};

/* Adds the item with this text, which is cut to fit. Bytes that are no printable UTF-8 become "?". */
void sketch_add(struct sketch *sketch, struct sketch_item item, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
#define sketch_row(sketch) sketch_add(sketch, (struct sketch_item){.kind = SKETCH_ROW}, "%s", "")
#define sketch_cell(sketch, shade, ...)                                                                                \
    sketch_add(sketch, (struct sketch_item){.kind = SKETCH_CELL, .tone = (shade)}, __VA_ARGS__)
#define sketch_remark(sketch, ...) sketch_add(sketch, (struct sketch_item){.kind = SKETCH_REMARK}, __VA_ARGS__)

/* An item as a line of text, as a trace keeps it, and back. False: the line is no item. */
enum { SKETCH_LINE_SIZE = SKETCH_TEXT_SIZE + 80 };
void sketch_print_item(const struct sketch_item *item, char line[SKETCH_LINE_SIZE]);
bool sketch_parse_item(struct span line, struct sketch_item *out);

struct sketch_size {
    double width, height;
};

/* Draws the panels in rows of at most that width, or of one panel, with the classes of a diagram's style. Without `out`
 * it only measures. */
struct sketch_size sketch_draw(FILE *out, const struct sketch *sketch, double left, double top, double width);
/* The width at which the panels come nearest to the shape of a slide. */
double sketch_slide_width(const struct sketch *sketch);
/* A whole SVG. */
void sketch_write_svg(const struct sketch *sketch, struct span title, FILE *out);

struct sketch_point {
    double x, y;
};

/* The point of the unit circle that lies this part of a turn clockwise from the top, with y downwards. */
struct sketch_point sketch_on_circle(double turn);
/* The value of a `transform` that moves a shape to `at`, and turns its x axis away from `from`. */
void sketch_write_heading(FILE *out, struct sketch_point from, struct sketch_point at);

#endif
