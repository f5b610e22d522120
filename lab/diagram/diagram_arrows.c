/* Messages: arrows and their heads. */
#include <math.h>

#include "trace/diagram/diagram_internal.h"

enum {
    DOT = 4,
    CLEARANCE = 10,
    LOST_SHORT = 20,
    SAG = 16,
    COLOUR_OF_DATA = 0,
    COLOUR_IN_CHANNEL = 1,
    COLOUR_OF_ANSWERS = 6
};

/* ---- where they run ---- */

/* The ends of an arrow. One that was not received stops short of whom it was for. */
static struct diagram_curve curve_of(const struct diagram *diagram, uint32_t a)
{
    const struct trace_arrow *arrow = &diagram->trace->arrows[a];
    struct diagram_curve at = {.x1 = diagram_x(diagram, arrow->from_line),
                               .y1 = diagram_y(diagram, arrow->send_item),
                               .x2 = diagram_x(diagram, arrow->to_line),
                               .y2 = diagram_y(diagram, arrow->receive_item),
                               .arrow = a};
    if (arrow->receive_item == TRACE_NONE) {
        at.x2 += at.x2 > at.x1 ? -LOST_SHORT : LOST_SHORT;
        at.y2 = at.y1 + diagram_lost_drop(diagram, a);
    }
    return at;
}

/* How far above or below a point the curve passes, up to CLEARANCE. */
static double passes(const struct diagram_curve *at, double x, double y)
{
    if (x <= fmin(at->x1, at->x2) || x >= fmax(at->x1, at->x2))
        return CLEARANCE;
    return fmin(CLEARANCE, fabs(diagram_curve_y(at, x) - y));
}

/* How near it comes to events, and to the crosses of its own sending. */
static double clearance(const struct diagram *diagram, const struct diagram_curve *at)
{
    const struct trace_arrow *arrow = &diagram->trace->arrows[at->arrow];
    const struct trace_deed *deed = &diagram->trace->deeds[arrow->deed];
    double least = CLEARANCE;
    for (uint32_t r = 0; r < diagram->row_count; r++) {
        const struct diagram_row *row = &diagram->rows[r];
        if (row->y >= at->y1 && row->y <= at->y2 && diagram_has_column(diagram, row->line))
            least = fmin(least, passes(at, diagram_x(diagram, row->line), row->y));
    }
    for (uint32_t t = 0; t < deed->target_count && diagram->row_of[arrow->send_item] != TRACE_NONE; t++) {
        const struct trace_arrow *other = &diagram->trace->arrows[deed->arrow_first + t];
        if (other->receive_item != TRACE_NONE || !diagram_shows_arrow(diagram, deed->arrow_first + t) ||
            !diagram_has_column(diagram, other->to_line))
            continue;
        struct diagram_curve lost = curve_of(diagram, deed->arrow_first + t);
        least = fmin(least, passes(at, lost.x2, lost.y2));
    }
    return least;
}

/* An arrow through another member's event would look as if that one had passed the message on, so it bends as far as
 * it must, though never upwards. Of the bends that pass events equally well, it takes the slightest of those that run
 * through the fewest words, if `words` count. */
static void bend(const struct diagram *diagram, struct diagram_curve *at, bool words)
{
    static const double parts[] = {0.5, 0.4, 0.6, 0.3, 0.7, 0.2, 0.8, 0.1, 0.9, 0, 1};
    struct diagram_curve tried = *at;
    double most = -1;
    uint32_t fewest = 0;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0] && (most < CLEARANCE || fewest > 0); i++) {
        tried.control = at->y1 + parts[i] * (at->y2 - at->y1);
        double room = clearance(diagram, &tried);
        tried.control += at->sag;
        uint32_t crossed = words && room >= most ? diagram_count_crossed(diagram, &tried) : 0;
        if (room > most || (room >= most && crossed < fewest)) {
            most = room;
            fewest = crossed;
            *at = tried;
        }
    }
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

bool diagram_reserve_curves(struct diagram *diagram)
{
    size_t count = 2 * (size_t)DIAGRAM_LINES_MAX; /* for the recovery line */
    diagram->part = (struct diagram_part){.end = diagram->row_count};
    for (uint32_t a = 0; a < diagram->trace->arrow_count; a++)
        count += shows(diagram, a);
    diagram->curves = heap_alloc(diagram->trace->heap, count * sizeof *diagram->curves);
    return diagram->curves != NULL;
}

static uint32_t colour_of(struct diagram *diagram, uint32_t a)
{
    const struct trace *trace = diagram->trace;
    const struct trace_arrow *arrow = &trace->arrows[a];
    const struct trace_deed *deed = &trace->deeds[arrow->deed];
    struct words label = {.length = 0};
    if ((diagram->story.arrows[a] & ARROW_LIE) != 0 ||
        (arrow->receive_item != TRACE_NONE && trace->items[arrow->receive_item].key != deed->key))
        return DIAGRAM_COLOUR_OF_LIES;
    if (diagram_crosses_cut(diagram, arrow))
        return COLOUR_IN_CHANNEL;
    diagram_label(diagram, deed->name, deed->text, false, &label);
    return diagram_colour(diagram->story.told ? words_span(&label) : trace_text(trace, deed->name));
}

/* An arrow would hide those with the same ends, so each colour takes a way of its own. So does a duplicate, and a
 * message that a snapshot counts. */
static double find_sag(struct diagram *diagram, const struct diagram_curve *at)
{
    double sag = 0;
    if (diagram->trace->arrows[at->arrow].fate == TRACE_RECEIVED_AGAIN)
        return SAG;
    for (const struct diagram_curve *other = diagram->curves; diagram->story.told && other < at; other++) {
        double apart = fabs(other->x1 - at->x1) + fabs(other->y1 - at->y1) + fabs(other->x2 - at->x2) +
                       fabs(other->y2 - at->y2);
        if (other->arrow == TRACE_NONE || apart >= 1)
            continue;
        if (colour_of(diagram, other->arrow) == colour_of(diagram, at->arrow) &&
            !diagram_crosses_cut(diagram, &diagram->trace->arrows[at->arrow]))
            return other->sag;
        sag = fmax(sag, other->sag + SAG);
    }
    return sag;
}

void diagram_route_arrows(struct diagram *diagram)
{
    for (uint32_t a = 0; a < diagram->trace->arrow_count; a++) {
        if (!shows(diagram, a))
            continue;
        struct diagram_curve *at = &diagram->curves[diagram->curve_count++];
        *at = curve_of(diagram, a);
        at->sag = find_sag(diagram, at);
        bend(diagram, at, false);
    }
}

void diagram_bend_arrows(struct diagram *diagram)
{
    for (struct diagram_curve *at = diagram->curves; at < diagram->curves + diagram->curve_count; at++)
        if (at->arrow != TRACE_NONE)
            bend(diagram, at, true);
}

/* ---- drawing ---- */

/* That of an answer is hollow, since from the back of a room its colour looks like that of data. */
static void draw_head(FILE *out, const struct diagram_curve *at, uint32_t colour)
{
    double dx = at->x2 - at->x1, dy = at->y2 - at->y1, length = sqrt(dx * dx + dy * dy);
    if (length < 1)
        return;
    double ux = dx / length, uy = dy / length;
    double x = at->x2 - ux * DOT, y = at->y2 - uy * DOT;
    fprintf(out, "<path class=\"%s%u\" d=\"M%.1f %.1fL%.1f %.1fL%.1f %.1fZ\"/>",
            colour == COLOUR_OF_ANSWERS ? "back m" : "f", colour, x, y, x - 9 * ux + 3.6 * uy, y - 9 * uy - 3.6 * ux,
            x - 9 * ux - 3.6 * uy, y - 9 * uy + 3.6 * ux);
}

static void draw_cross(FILE *out, double x, double y)
{
    fprintf(out, "<path class=\"bad\" d=\"M%.1f %.1fl9 9m0 -9l-9 9\"/>", x - 4.5, y - 4.5);
}

/* To the left, where no caption is. */
static void draw_self(FILE *out, const struct diagram_curve *at, uint32_t colour)
{
    fprintf(out, "<path class=\"arrow m%u\" d=\"M%.1f %.1fc-24 4 -24 %.1f -5 %.1f\"/>", colour, at->x1 - DOT, at->y1,
            at->y2 - at->y1, at->y2 - at->y1);
    struct diagram_curve head = {.x1 = at->x2 - 30, .y1 = at->y2 - 8, .x2 = at->x2, .y2 = at->y2};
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

static void draw_arrow(struct diagram *diagram, struct diagram_curve at)
{
    const struct trace *trace = diagram->trace;
    const struct trace_arrow *arrow = &trace->arrows[at.arrow];
    const struct trace_deed *deed = &trace->deeds[arrow->deed];
    uint32_t colour = colour_of(diagram, at.arrow);
    bool in_channel = diagram_crosses_cut(diagram, arrow);
    enum trace_fate fate = fate_of(diagram, arrow);
    diagram->signs |= fate == TRACE_LOST ? 1u << SIGN_LOST : fate == TRACE_RECEIVED_AGAIN ? 1u << SIGN_AGAIN : 0;
    diagram->signs |= in_channel ? 1u << SIGN_IN_CHANNEL : 0;
    bool beside_the_point = (diagram->signs >> SIGN_SNAPSHOT & 1) != 0 && colour == COLOUR_OF_DATA;
    fprintf(diagram->out, "<g class=\"message%s\"%s><title>", fates[fate], beside_the_point ? " opacity=\".35\"" : "");
    diagram_text(diagram->out, trace_text(trace, deed->name));
    fputc(' ', diagram->out);
    diagram_text(diagram->out, trace_text(trace, deed->text));
    fprintf(diagram->out, ", n%u to n%u%s</title>", trace->lines[arrow->from_line].node,
            trace->lines[arrow->to_line].node, fates[fate]);
    if (arrow->from_line == arrow->to_line && arrow->receive_item != TRACE_NONE)
        draw_self(diagram->out, &at, colour);
    else {
        struct diagram_curve end = {.x1 = (at.x1 + at.x2) / 2, .y1 = at.control, .x2 = at.x2, .y2 = at.y2};
        fprintf(diagram->out, "<path class=\"%s m%u\" d=\"M%.1f %.1fQ%.1f %.1f %.1f %.1f\"/>",
                in_channel ? "hop" : "arrow", colour, at.x1, at.y1, end.x1, end.y1, at.x2, at.y2);
        if (fate == TRACE_LOST)
            draw_cross(diagram->out, at.x2, at.y2);
        else
            draw_head(diagram->out, &end, colour);
    }
    fputs("</g>\n", diagram->out);
}

void diagram_draw_arrows(struct diagram *diagram)
{
    for (const struct diagram_curve *at = diagram->curves; at < diagram->curves + diagram->curve_count; at++)
        if (at->arrow != TRACE_NONE)
            draw_arrow(diagram, *at);
}
