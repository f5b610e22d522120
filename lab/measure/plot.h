/* Line plots as SVG: panels side by side, over one legend, or one panel beside it. What was measured is a solid line
 * with dots, what theory says a dashed one; lines of one name have one colour.
 *
 *     struct plot plot = {.title = "Feedback", .x = {"receivers", true}, .y = {"messages", true}};
 *     plot_point(&plot, "srm", PLOT_MEASURED, 100, 2.1);
 *     plot_write(&plot, 1, file);
 *
 * Texts are borrowed, and hold neither < nor &. */
#ifndef LOCKSTEP_LAB_MEASURE_PLOT_H
#define LOCKSTEP_LAB_MEASURE_PLOT_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/* Passing one of these breaks an invariant. */
enum { PLOT_POINTS_MAX = 256, PLOT_NAMES_MAX = 9 };

enum plot_kind { PLOT_MEASURED, PLOT_THEORY };

struct plot_axis {
    const char *label;
    bool log; /* what is not above 0 is then left out. Else the axis begins at 0 */
};

struct plot_point {
    const char *name;
    enum plot_kind kind;
    double x, y;
};

struct plot {
    const char *title;
    struct plot_axis x, y;
    uint32_t point_count;
    struct plot_point points[PLOT_POINTS_MAX];
};

/* Lengthens the line of that name and kind. Neither x nor y is negative. */
void plot_point(struct plot *plot, const char *name, enum plot_kind kind, double x, double y);
void plot_write(const struct plot *panels, uint32_t panel_count, FILE *out);
/* The same with no more than so many panels side by side. */
void plot_write_rows(const struct plot *panels, uint32_t panel_count, uint32_t columns, FILE *out);
/* Writes the text of an SVG again: a plot under this title, which may hold any characters, and anything else as it is.
 */
void plot_write_under(const char *title, const char *svg, FILE *out);

#endif
