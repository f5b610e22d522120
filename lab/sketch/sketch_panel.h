/* What the kinds of panel share. Distances in pixels. */
#ifndef LOCKSTEP_LAB_SKETCH_SKETCH_PANEL_H
#define LOCKSTEP_LAB_SKETCH_SKETCH_PANEL_H

#include "lab/sketch/sketch.h"

enum { SKETCH_BOX_HEIGHT = 24, SKETCH_PADDING = 7, SKETCH_LEADING = 17 };

struct sketch_panel {
    const struct sketch_item *head, *end; /* its items lie between the two */
    FILE *out;                            /* NULL: it is only measured */
    double left, top;                     /* of its body, from which the points below are counted */
};

#define SKETCH_EACH(item, panel)                                                                                       \
    for (const struct sketch_item *item = (panel)->head + 1; (item) < (panel)->end; (item)++)

double sketch_text_width(const char *text);
/* The number of a tone's colour in the classes of a diagram's style. */
int sketch_colour(enum sketch_tone tone);
/* One line that begins at x, and whose middle is at the height y. */
void sketch_text(const struct sketch_panel *panel, struct sketch_point at, const char *class, const char *text);
void sketch_centred(const struct sketch_panel *panel, struct sketch_point at, const char *class, const char *text);
/* Around the point, with the text in its middle. It hides what lies behind it. */
void sketch_box(const struct sketch_panel *panel, struct sketch_point at, struct sketch_size size,
                enum sketch_tone tone, const char *text);
void sketch_line(const struct sketch_panel *panel, struct sketch_point from, struct sketch_point to, const char *class);

/* Each draws the body of a panel. */
struct sketch_size sketch_draw_table(const struct sketch_panel *panel);
struct sketch_size sketch_draw_graph(const struct sketch_panel *panel); /* or a ring */
struct sketch_size sketch_draw_timeline(const struct sketch_panel *panel);
struct sketch_size sketch_draw_map(const struct sketch_panel *panel);

#endif
