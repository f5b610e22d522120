/* Line plots (plot.h). */
#include "lab/measure/plot.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/panic.h"
#include "trace/diagram/diagram_internal.h"

enum { PANEL_WIDTH = 440, PANEL_HEIGHT = 372, LEFT = 90, RIGHT = 415, TOP = 36, BOTTOM = 306, LEGEND_ROW = 20 };
enum { LEGEND_SIGN_WIDTH = 52, CHARACTER_WIDTH = 9, WIDE_PLOT = 1000 /* has a larger title */ };

/* The first six are Okabe and Ito's, which the colour-blind tell apart. */
static const char *const COLOURS[PLOT_NAMES_MAX] = {"#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00",
                                                    "#56b4e9", "#000000", "#7b3294", "#8c8c8c"};

struct legend {
    const char *names[PLOT_NAMES_MAX];
    uint32_t count;
};

/* Ticks are at first, first + step, … last; on a log axis these are exponents. */
struct scale {
    bool log;
    double first, last, step;
    double from_px, to_px;
};

void plot_point(struct plot *plot, const char *name, enum plot_kind kind, double x, double y)
{
    invariant(plot->point_count < PLOT_POINTS_MAX, "a plot has at most PLOT_POINTS_MAX points");
    if (isfinite(x) && isfinite(y) && (x > 0 || !plot->x.log) && (y > 0 || !plot->y.log))
        plot->points[plot->point_count++] = (struct plot_point){name, kind, x, y};
}

static void legend_add(struct legend *legend, const char *name)
{
    for (uint32_t i = 0; i < legend->count; i++)
        if (strcmp(legend->names[i], name) == 0)
            return;
    invariant(legend->count < PLOT_NAMES_MAX, "plots have at most PLOT_NAMES_MAX names");
    legend->names[legend->count++] = name;
}

static uint32_t entry_width_of(const struct legend *legend)
{
    size_t longest = strlen("theory");
    for (uint32_t i = 0; i < legend->count; i++)
        longest = strlen(legend->names[i]) > longest ? strlen(legend->names[i]) : longest;
    return LEGEND_SIGN_WIDTH + CHARACTER_WIDTH * (uint32_t)longest;
}

/* These two stand in for pow and log10, whose last bit may differ from one C library to the next. */
static double power_of_ten(double exponent)
{
    double power = 1;
    for (int i = 0; i < abs((int)exponent); i++)
        power *= 10;
    return exponent < 0 ? 1 / power : power;
}

/* Exact at the powers of ten. Between them, ln x = 2 artanh((x - 1) / (x + 1)), by its series. */
static double decades(double value)
{
    int whole = 0;
    while (power_of_ten(whole) > value)
        whole--;
    while (power_of_ten(whole + 1) <= value)
        whole++;
    double rest = value / power_of_ten(whole), ratio = (rest - 1) / (rest + 1), term = ratio, sum = 0;
    for (int n = 1; n < 100; n += 2) {
        sum += term / n;
        term *= ratio * ratio;
    }
    return whole + 2 * sum / M_LN10;
}

static struct scale scale_of(const struct plot *plot, bool of_y)
{
    double least = INFINITY, most = 0;
    for (uint32_t i = 0; i < plot->point_count; i++) {
        double value = of_y ? plot->points[i].y : plot->points[i].x;
        least = fmin(least, value);
        most = fmax(most, value);
    }
    if (most == 0)
        least = most = 1;
    struct scale scale = {of_y ? plot->y.log : plot->x.log, .step = 1, .from_px = of_y ? BOTTOM : LEFT,
                          .to_px = of_y ? TOP : RIGHT};
    if (scale.log) {
        /* A point that is a little beyond a power of ten is not worth another decade. */
        scale.first = floor(decades(least) + 0.05);
        scale.last = fmax(ceil(decades(most) - 0.05), scale.first + 1);
        return scale;
    }
    double unit = power_of_ten(floor(decades(most)));
    scale.step = unit * (most > 5 * unit ? 2 : most > 2 * unit ? 1 : 0.5);
    scale.last = ceil(most / scale.step) * scale.step;
    return scale;
}

static double pixel_of(const struct scale *scale, double value)
{
    double along = ((scale->log ? decades(value) : value) - scale->first) / (scale->last - scale->first);
    return scale->from_px + along * (scale->to_px - scale->from_px);
}

static void write_grid(const struct scale *scale, bool of_y, FILE *out)
{
    for (int i = 0; scale->first + i * scale->step < scale->last + scale->step / 2; i++) {
        double tick = scale->first + i * scale->step, value = scale->log ? power_of_ten(tick) : tick;
        double at = pixel_of(scale, value);
        if (of_y)
            fprintf(out, "<path d='M%d %.1fH%d' stroke='#ddd'/><text x='%d' y='%.1f' text-anchor='end'>", LEFT, at,
                    RIGHT, LEFT - 8, at + 4);
        else
            fprintf(out, "<path d='M%.1f %dV%d' stroke='#ddd'/><text x='%.1f' y='%d'>", at, TOP, BOTTOM, at,
                    BOTTOM + 20);
        fprintf(out, "%.7g</text>\n", value);
    }
}

static void write_line(const struct plot *plot, const char *name, enum plot_kind kind, uint32_t style, FILE *out)
{
    const char *colour = COLOURS[style];
    struct scale x = scale_of(plot, false), y = scale_of(plot, true);
    const struct plot_point *before = NULL;
    for (const struct plot_point *at = plot->points; at < plot->points + plot->point_count; at++) {
        if (at->kind != kind || strcmp(at->name, name) != 0)
            continue;
        double x_px = pixel_of(&x, at->x), y_px = pixel_of(&y, at->y);
        if (kind == PLOT_MEASURED) /* of two sizes, so that a line does not hide the one before it */
            fprintf(out, "<circle cx='%.1f' cy='%.1f' r='%d' fill='%s'/>", x_px, y_px, style % 2 ? 3 : 5, colour);
        if (before != NULL)
            fprintf(out, "<path d='M%.1f %.1fL%.1f %.1f' stroke='%s'%s/>\n", pixel_of(&x, before->x),
                    pixel_of(&y, before->y), x_px, y_px, colour,
                    kind == PLOT_THEORY ? " stroke-width='3' stroke-dasharray='6 6' opacity='.55'" : "");
        before = at;
    }
}

static void write_panel(const struct plot *plot, const struct legend *legend, FILE *out)
{
    struct scale x = scale_of(plot, false), y = scale_of(plot, true);
    write_grid(&x, false, out);
    write_grid(&y, true, out);
    int middle = (LEFT + RIGHT) / 2;
    fprintf(out, "<text x='%d' y='%d' font-weight='bold'>%s</text>\n", middle, TOP - 16, plot->title);
    fprintf(out, "<text x='%d' y='%d'>%s</text>\n", middle, BOTTOM + 40, plot->x.label);
    fprintf(out, "<text transform='translate(16 %d) rotate(-90)'>%s</text>\n", (TOP + BOTTOM) / 2, plot->y.label);
    for (uint32_t i = 0; i < legend->count; i++) {
        write_line(plot, legend->names[i], PLOT_THEORY, i, out);
        write_line(plot, legend->names[i], PLOT_MEASURED, i, out);
    }
}

#define BEGINNING "<svg xmlns='http://www.w3.org/2000/svg' width='"

static void begin_svg(uint32_t width, uint32_t height, FILE *out)
{
    fprintf(out,
            BEGINNING "%u' height='%u' viewBox='0 0 %u %u' "
                      "font-family='sans-serif' font-size='15' text-anchor='middle'>\n"
                      "<rect width='100%%' height='100%%' fill='#fff'/>\n",
            width, height, width, height);
}

void plot_write_under(const char *title, const char *svg, FILE *out)
{
    struct span rest = span_string(svg), digits;
    if (!diagram_take(&rest, BEGINNING) || !diagram_next_word(&rest, '\'', &digits) ||
        !diagram_take(&rest, " height='")) {
        fputs(svg, out);
        return;
    }
    uint32_t own = (uint32_t)diagram_number(digits), size = own > WIDE_PLOT ? 28 : 18;
    uint32_t words = (uint32_t)diagram_characters(span_string(title)) * size * 5 / 8, width = words > own ? words : own;
    begin_svg(width, (uint32_t)diagram_number(rest) + 5 * size / 2, out);
    fprintf(out, "<text x='%u' y='%u' font-size='%u' font-weight='bold'>", width / 2, 3 * size / 2, size);
    diagram_text(out, span_string(title));
    fprintf(out, "</text>\n<g transform='translate(%u %u)'>\n%s</g>\n</svg>\n", (width - own) / 2, 5 * size / 2, svg);
}

void plot_write(const struct plot *panels, uint32_t panel_count, FILE *out)
{
    plot_write_rows(panels, panel_count, panel_count, out);
}

void plot_write_rows(const struct plot *panels, uint32_t panel_count, uint32_t columns, FILE *out)
{
    struct legend legend = {0};
    for (const struct plot *plot = panels; plot < panels + panel_count; plot++)
        for (uint32_t i = 0; i < plot->point_count; i++)
            legend_add(&legend, plot->points[i].name);
    uint32_t width = columns * PANEL_WIDTH, entry_width = entry_width_of(&legend);
    uint32_t in_row = width > entry_width ? width / entry_width : 1;
    uint32_t legend_top = (panel_count + columns - 1) / columns * PANEL_HEIGHT;
    uint32_t height = legend_top + (legend.count / in_row + 1) * LEGEND_ROW;
    uint32_t legend_left = 16;
    if (panel_count == 1) {
        in_row = 1;
        legend_left += width;
        legend_top = TOP + LEGEND_ROW;
        width = legend_left + entry_width;
        height = PANEL_HEIGHT - LEGEND_ROW;
    }
    begin_svg(width, height, out);
    for (uint32_t i = 0; i < panel_count; i++) {
        fprintf(out, "<g transform='translate(%u", i % columns * PANEL_WIDTH);
        if (i >= columns)
            fprintf(out, " %u", i / columns * PANEL_HEIGHT);
        fputs(")'>\n", out);
        write_panel(&panels[i], &legend, out);
        fputs("</g>\n", out);
    }
    for (uint32_t i = 0; i <= legend.count; i++) {
        bool named = i < legend.count;
        uint32_t x = legend_left + i % in_row * entry_width, y = legend_top + i / in_row * LEGEND_ROW;
        fprintf(
            out,
            "<path d='M%u %uh30' stroke='%s' stroke-width='3'%s/><text x='%u' y='%u' text-anchor='start'>%s</text>\n",
            x, y, named ? COLOURS[i] : "#888", named ? "" : " stroke-dasharray='6 6'", x + 36, y + 4,
            named ? legend.names[i] : "theory");
    }
    fputs("</svg>\n", out);
}
