/* Messages: arrows and their heads. */
#include <math.h>

#include "lab/diagram/diagram_internal.h"

enum { DOT = 4, CLEARANCE = 10, LOST_SHORT = 20, AGAIN_SAG = 16 };

struct line {
    double x1, y1, x2, y2;
};

/* Where the arrow runs. One that was not received stops short of whom it was for. */
static struct line line_of(const struct diagram *diagram, const struct trace_arrow *arrow)
{
    struct line at = {diagram_x(diagram, arrow->from_line), diagram_y(diagram, arrow->send_item),
                      diagram_x(diagram, arrow->to_line), diagram_y(diagram, arrow->receive_item)};
    if (arrow->receive_item == TRACE_NONE) {
        at.x2 += at.x2 > at.x1 ? -LOST_SHORT : LOST_SHORT;
        at.y2 = at.y1 + diagram_lost_drop(diagram, (uint32_t)(arrow - diagram->trace->arrows));
    }
    return at;
}

/* How far above or below a point the curve with this control point passes, up to CLEARANCE. */
static double passes(const struct line *at, double control_y, double x, double y)
{
    if (x <= fmin(at->x1, at->x2) || x >= fmax(at->x1, at->x2))
        return CLEARANCE;
    double t = (x - at->x1) / (at->x2 - at->x1);
    return fmin(CLEARANCE, fabs((1 - t) * (1 - t) * at->y1 + 2 * t * (1 - t) * control_y + t * t * at->y2 - y));
}

/* How near it comes to events, and to the crosses of its own sending. */
static double clearance(const struct diagram *diagram, const struct trace_arrow *arrow, const struct line *at,
                        double control_y)
{
    const struct trace_deed *deed = &diagram->trace->deeds[arrow->deed];
    double least = CLEARANCE;
    for (uint32_t r = 0; r < diagram->row_count; r++) {
        const struct diagram_row *row = &diagram->rows[r];
        if (row->y >= at->y1 && row->y <= at->y2 && diagram_has_column(diagram, row->line))
            least = fmin(least, passes(at, control_y, diagram_x(diagram, row->line), row->y));
    }
    for (uint32_t t = 0; t < deed->target_count && diagram->row_of[arrow->send_item] != TRACE_NONE; t++) {
        const struct trace_arrow *other = &diagram->trace->arrows[deed->arrow_first + t];
        if (other->receive_item != TRACE_NONE || !diagram_shows_arrow(diagram, deed->arrow_first + t) ||
            !diagram_has_column(diagram, other->to_line))
            continue;
        struct line lost = line_of(diagram, other);
        least = fmin(least, passes(at, control_y, lost.x2, lost.y2));
    }
    return least;
}

/* An arrow through another member's event would look as if that one had passed the message on, so it bends as far as
 * it must, though never upwards. Returns the height of its control point. */
static double bend(const struct diagram *diagram, const struct trace_arrow *arrow, const struct line *at)
{
    static const double parts[] = {0.5, 0.4, 0.6, 0.3, 0.7, 0.2, 0.8, 0.1, 0.9, 0, 1};
    double best = 0, most = -1;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0] && most < CLEARANCE; i++) {
        double y = at->y1 + parts[i] * (at->y2 - at->y1), room = clearance(diagram, arrow, at, y);
        if (room > most) {
            most = room;
            best = y;
        }
    }
    return best;
}

static void draw_head(FILE *out, const struct line *at, uint32_t colour)
{
    double dx = at->x2 - at->x1, dy = at->y2 - at->y1, length = sqrt(dx * dx + dy * dy);
    if (length < 1)
        return;
    double ux = dx / length, uy = dy / length;
    double x = at->x2 - ux * DOT, y = at->y2 - uy * DOT;
    fprintf(out, "<path class=\"f%u\" d=\"M%.1f %.1fL%.1f %.1fL%.1f %.1fZ\"/>", colour, x, y, x - 9 * ux + 3.6 * uy,
            y - 9 * uy - 3.6 * ux, x - 9 * ux - 3.6 * uy, y - 9 * uy + 3.6 * ux);
}

static void draw_cross(FILE *out, double x, double y)
{
    fprintf(out, "<path class=\"bad\" d=\"M%.1f %.1fl9 9m0 -9l-9 9\"/>", x - 4.5, y - 4.5);
}

/* To the left, where no caption is. */
static void draw_self(FILE *out, const struct line *at, uint32_t colour)
{
    fprintf(out, "<path class=\"arrow m%u\" d=\"M%.1f %.1fc-24 4 -24 %.1f -5 %.1f\"/>", colour, at->x1 - DOT, at->y1,
            at->y2 - at->y1, at->y2 - at->y1);
    struct line head = {.x1 = at->x2 - 30, .y1 = at->y2 - 8, .x2 = at->x2, .y2 = at->y2};
    draw_head(out, &head, colour);
}

static const char *const fates[] = {
    [TRACE_RECEIVED] = "", [TRACE_RECEIVED_AGAIN] = " again", [TRACE_LOST] = " lost", [TRACE_UNDER_WAY] = " late"};

static enum trace_fate fate_of(const struct diagram *diagram, const struct trace_arrow *arrow)
{
    if (!diagram->story.told || arrow->receive_item != TRACE_NONE)
        return arrow->fate;
    return (diagram->story.arrows[arrow - diagram->trace->arrows] & ARROW_LOST) != 0 ? TRACE_LOST : TRACE_UNDER_WAY;
}

static void draw_arrow(struct diagram *diagram, const struct trace_arrow *arrow)
{
    const struct trace *trace = diagram->trace;
    const struct trace_deed *deed = &trace->deeds[arrow->deed];
    struct words label = {.length = 0};
    diagram_label(diagram, deed->name, deed->text, false, &label);
    uint32_t colour = diagram_colour(diagram->story.told ? words_span(&label) : trace_text(trace, deed->name));
    if ((diagram->story.arrows[arrow - trace->arrows] & ARROW_LIE) != 0)
        colour = DIAGRAM_COLOUR_OF_LIES;
    enum trace_fate fate = fate_of(diagram, arrow);
    struct line at = line_of(diagram, arrow);
    diagram->signs |= fate == TRACE_LOST ? 1u << SIGN_LOST : fate == TRACE_RECEIVED_AGAIN ? 1u << SIGN_AGAIN : 0;
    fprintf(diagram->out, "<g class=\"message%s\"><title>", fates[fate]);
    diagram_text(diagram->out, trace_text(trace, deed->name));
    fputc(' ', diagram->out);
    diagram_text(diagram->out, trace_text(trace, deed->text));
    fprintf(diagram->out, ", n%u to n%u%s</title>", trace->lines[arrow->from_line].node,
            trace->lines[arrow->to_line].node, fates[fate]);
    if (arrow->from_line == arrow->to_line && arrow->receive_item != TRACE_NONE)
        draw_self(diagram->out, &at, colour);
    else {
        struct line end = {(at.x1 + at.x2) / 2, bend(diagram, arrow, &at), at.x2, at.y2};
        end.y1 += fate == TRACE_RECEIVED_AGAIN ? AGAIN_SAG : 0; /* else it would lie on the first */
        fprintf(diagram->out, "<path class=\"arrow m%u\" d=\"M%.1f %.1fQ%.1f %.1f %.1f %.1f\"/>", colour, at.x1, at.y1,
                end.x1, end.y1, at.x2, at.y2);
        if (fate == TRACE_LOST)
            draw_cross(diagram->out, at.x2, at.y2);
        else
            draw_head(diagram->out, &end, colour);
    }
    fputs("</g>\n", diagram->out);
}

/* Whether one of its ends is in the part that is being drawn. */
static bool shows(const struct diagram *diagram, uint32_t a)
{
    const struct trace_arrow *arrow = &diagram->trace->arrows[a];
    const struct diagram_part *part = &diagram->part;
    uint32_t sent = diagram->row_of[arrow->send_item];
    uint32_t received = arrow->receive_item == TRACE_NONE ? TRACE_NONE : diagram->row_of[arrow->receive_item];
    return ((sent >= part->first && sent < part->end) || (received >= part->first && received < part->end)) &&
           diagram_has_column(diagram, arrow->from_line) && diagram_has_column(diagram, arrow->to_line) &&
           diagram_shows_arrow(diagram, a) && (diagram->story.arrows[a] & ARROW_UNSENT) == 0;
}

void diagram_draw_arrows(struct diagram *diagram)
{
    for (uint32_t a = 0; a < diagram->trace->arrow_count; a++)
        if (shows(diagram, a))
            draw_arrow(diagram, &diagram->trace->arrows[a]);
}
