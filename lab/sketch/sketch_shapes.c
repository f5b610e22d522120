/* Words, boxes and lines (sketch_panel.h), and the geometry of sketch.h. */
#include <math.h>

#include "lab/sketch/sketch_panel.h"
#include "trace/diagram/diagram_internal.h"

double sketch_text_width(const char *text)
{
    return DIAGRAM_CHARACTER_WIDTH * (double)diagram_characters(span_string(text));
}

int sketch_colour(enum sketch_tone tone)
{
    return (int)(tone >= SKETCH_BLUE ? tone : SKETCH_GREY) - SKETCH_BLUE;
}

void sketch_text(const struct sketch_panel *panel, struct sketch_point at, const char *class, const char *text)
{
    if (panel->out == NULL || text[0] == '\0')
        return;
    fprintf(panel->out, "<text class=\"%s\" x=\"%.1f\" y=\"%.1f\">", class, panel->left + at.x,
            panel->top + at.y + 4.5);
    diagram_text(panel->out, span_string(text));
    fputs("</text>\n", panel->out);
}

void sketch_centred(const struct sketch_panel *panel, struct sketch_point at, const char *class, const char *text)
{
    at.x -= sketch_text_width(text) / 2;
    sketch_text(panel, at, class, text);
}

void sketch_box(const struct sketch_panel *panel, struct sketch_point at, struct sketch_size size,
                enum sketch_tone tone, const char *text)
{
    char place[128];
    if (panel->out == NULL)
        return;
    snprintf(place, sizeof place, "x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\" rx=\"4\"",
             panel->left + at.x - size.width / 2, panel->top + at.y - size.height / 2, size.width, size.height);
    fprintf(panel->out, "<rect class=\"back\" %s/>", place);
    if (tone >= SKETCH_BLUE)
        fprintf(panel->out, "<rect class=\"box m%d s%d\" %s/>", sketch_colour(tone), sketch_colour(tone), place);
    sketch_centred(panel, at, tone == SKETCH_RED ? "grave" : tone == SKETCH_BOLD ? "said" : "words", text);
}

void sketch_line(const struct sketch_panel *panel, struct sketch_point from, struct sketch_point to, const char *class)
{
    if (panel->out != NULL)
        fprintf(panel->out, "<path class=\"%s\" d=\"M%.1f %.1fL%.1f %.1f\"/>\n", class, panel->left + from.x,
                panel->top + from.y, panel->left + to.x, panel->top + to.y);
}

/* By Taylor's series, because the sin and cos of two C libraries may differ in the last bit. */
struct sketch_point sketch_on_circle(double turn)
{
    double angle = (turn - floor(turn + 0.5)) * 2 * M_PI, term = 1;
    struct sketch_point point = {0, 0};
    for (int n = 0; n < 24; n += 2) {
        point.y -= term;
        term *= angle / (n + 1);
        point.x += term;
        term *= -angle / (n + 2);
    }
    return point;
}

void sketch_write_heading(FILE *out, struct sketch_point from, struct sketch_point at)
{
    double x = at.x - from.x, y = at.y - from.y, length = fmax(sqrt(x * x + y * y), 0.001);
    fprintf(out, "matrix(%.3f %.3f %.3f %.3f %.1f %.1f)", x / length, y / length, (from.y - at.y) / length, x / length,
            at.x, at.y);
}
