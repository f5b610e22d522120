/* Checkpoints, rollbacks and the recovery line (Elnozahy, Alvisi, Wang and Johnson, "A survey of rollback-recovery
 * protocols in message-passing systems", CSUR 34(3), 2002, section 3.2). They are read from the members' notes. */
#include <math.h>

#include "trace/diagram/diagram_internal.h"

enum sign { NO_SIGN, TAKES, TAKES_TENTATIVE, DISCARDS, RECORDS, DELIVERS, BACK_TO_CHECKPOINT, BACK_TO_DELIVERY };

/* A note of a member, as a walk over all of them finds it. */
struct signed_note {
    uint32_t item, deed; /* `deed` is behind the note */
    enum sign sign;
    uint32_t value; /* string */
};

static enum sign sign_of(struct span form)
{
    static const char *const beginnings[] = {
        [TAKES] = "checkpoint #",
        [TAKES_TENTATIVE] = "tentative checkpoint #",
        [DISCARDS] = "discards checkpoint #",
        [RECORDS] = "records its state",
        [DELIVERS] = "delivers m#",
        [BACK_TO_CHECKPOINT] = "rolls back to checkpoint #",
        [BACK_TO_DELIVERY] = "rolls back to before m#",
    };
    for (unsigned sign = TAKES; sign < sizeof beginnings / sizeof beginnings[0]; sign++)
        if (diagram_take(&form, beginnings[sign]))
            return (enum sign)sign;
    return NO_SIGN;
}

/* Moves on to the line's next note that is a sign. Begins with all zero. */
static bool next_sign(const struct diagram *diagram, uint32_t line, struct signed_note *at)
{
    const struct trace *trace = diagram->trace;
    for (; at->item < trace->item_count; at->item++) {
        const struct trace_item *item = &trace->items[at->item];
        at->deed = at->deed > item->deed_first ? at->deed : item->deed_first;
        while (item->line == line && at->deed < item->deed_first + item->deed_count) {
            const struct trace_deed *deed = &trace->deeds[at->deed++];
            at->sign = deed->kind == EFFECT_NOTE ? sign_of(diagram_note_form(diagram, deed)) : NO_SIGN;
            at->value = deed->text;
            if (at->sign != NO_SIGN)
                return true;
        }
    }
    return false;
}

static bool is_rollback(enum sign sign)
{
    return sign == BACK_TO_CHECKPOINT || sign == BACK_TO_DELIVERY;
}

/* The height that a rollback leads to. A checkpoint that became permanent later stands where it was taken. */
static double height_before(const struct diagram *diagram, uint32_t line, const struct signed_note *rollback)
{
    double y = diagram->part.top;
    bool tentative = false;
    for (struct signed_note at = {0}; next_sign(diagram, line, &at) && at.deed < rollback->deed;) {
        if (at.value != rollback->value)
            continue;
        if (rollback->sign == BACK_TO_DELIVERY && at.sign == DELIVERS)
            y = fmax(diagram->part.top, diagram_y(diagram, at.item) - 9);
        if (rollback->sign == BACK_TO_CHECKPOINT && (at.sign == TAKES_TENTATIVE || (at.sign == TAKES && !tentative)))
            y = diagram_y(diagram, at.item);
        tentative = at.sign == TAKES_TENTATIVE;
    }
    return y;
}

bool diagram_has_rollbacks(const struct diagram *diagram)
{
    for (uint32_t c = 0; c < diagram->column_count; c++)
        for (struct signed_note at = {0}; next_sign(diagram, diagram->columns[c], &at);)
            if ((is_rollback(at.sign) || at.sign == RECORDS) && diagram->row_of[at.item] != TRACE_NONE)
                return true;
    return false;
}

/* The item in which the line records its state, last of those in the picture; TRACE_NONE: there is none. */
static uint32_t find_recording(const struct diagram *diagram, uint32_t line)
{
    uint32_t item = TRACE_NONE;
    for (struct signed_note at = {0}; next_sign(diagram, line, &at);)
        item = at.sign == RECORDS && diagram->row_of[at.item] != TRACE_NONE ? at.item : item;
    return item;
}

bool diagram_crosses_cut(const struct diagram *diagram, const struct trace_arrow *arrow)
{
    if ((diagram->signs >> SIGN_SNAPSHOT & 1) == 0 || arrow->receive_item == TRACE_NONE)
        return false;
    uint32_t sender = find_recording(diagram, arrow->from_line);
    return sender != TRACE_NONE && arrow->send_item < sender &&
           find_recording(diagram, arrow->to_line) < arrow->receive_item;
}

static void draw_rollback(struct diagram *diagram, double x, double from, double to)
{
    double bulge = fmin(24, 14 + (from - to) / 12);
    diagram->signs |= 1u << SIGN_UNDONE;
    fprintf(diagram->out,
            "<g class=\"rollback\"><path class=\"back-arrow\" d=\"M%.1f %.1fC%.1f %.1f %.1f %.1f %.1f %.1f\"/>"
            "<path class=\"back-tip\" d=\"M%.1f %.1fl-10 1l6 8Z\"/></g>\n",
            x - 4, from, x - bulge, from - 4, x - bulge, to + 18, x - 11, to + 5, x - 7, to + 1);
}

/* Draws the rollbacks of a line, or the work that they undo as one stretch where they overlap. Returns the height of
 * the place that it went back to last, or at which it recorded its state; negative: there is none. */
static double draw_line(struct diagram *diagram, uint32_t line, double *lowest, uint32_t *signs)
{
    double x = diagram_x(diagram, line), last = -1;
    fputs("<g class=\"undone\">", diagram->out);
    for (struct signed_note at = {0}; next_sign(diagram, line, &at);)
        if (is_rollback(at.sign) && diagram->row_of[at.item] != TRACE_NONE) {
            double to = height_before(diagram, line, &at);
            fprintf(diagram->out, "<rect x=\"%.1f\" y=\"%.1f\" width=\"14\" height=\"%.1f\"/>", x - 7, to,
                    fmax(0, diagram_y(diagram, at.item) - to));
        }
    fputs("</g>\n", diagram->out);
    for (struct signed_note at = {0}; next_sign(diagram, line, &at);) {
        if (diagram->row_of[at.item] == TRACE_NONE || (!is_rollback(at.sign) && at.sign != RECORDS))
            continue;
        double y = diagram_y(diagram, at.item);
        last = at.sign == RECORDS ? y : height_before(diagram, line, &at);
        *lowest = fmax(*lowest, y);
        *signs |= at.sign == RECORDS              ? 1u << SIGN_SNAPSHOT
                  : at.sign == BACK_TO_CHECKPOINT ? 1u << SIGN_RECOVERY_LINE
                                                  : 0;
        if (at.sign != RECORDS)
            draw_rollback(diagram, x, y, last);
    }
    return last;
}

/* Captions keep out of its way. */
static void add_piece(struct diagram *diagram, double x1, double y1, double x2, double y2)
{
    diagram->curves[diagram->curve_count++] = (struct diagram_curve){x1, y1, x2, y2, (y1 + y2) / 2, TRACE_NONE, 0};
}

void diagram_draw_rollbacks(struct diagram *diagram)
{
    double heights[DIAGRAM_LINES_MAX], lowest = 0;
    uint32_t signs = 0, count = diagram->column_count;
    if (!diagram_has_rollbacks(diagram))
        return;
    for (uint32_t c = 0; c < count; c++)
        heights[c] = draw_line(diagram, diagram->columns[c], &lowest, &signs);
    if (signs == 0)
        return;
    diagram->signs |= signs;
    fputs("<path class=\"recovery-line\" d=\"", diagram->out);
    for (uint32_t c = 0; c < count; c++) {
        heights[c] = heights[c] >= 0 ? heights[c] : lowest; /* a member that does not go back is in the line as it is */
        fprintf(diagram->out, "%c%.1f %.1fh36", c == 0 ? 'M' : 'L', diagram->xs[c] - 18, heights[c]);
        add_piece(diagram, diagram->xs[c] - 18, heights[c], diagram->xs[c] + 18, heights[c]);
        if (c > 0)
            add_piece(diagram, diagram->xs[c - 1] + 18, heights[c - 1], diagram->xs[c] - 18, heights[c]);
    }
    fputs("\"/>\n", diagram->out);
}

/* What becomes of a tentative checkpoint: TAKES, DISCARDS, or nothing yet. */
static enum sign fate_of(const struct diagram *diagram, uint32_t line, struct signed_note at)
{
    for (uint32_t value = at.value; next_sign(diagram, line, &at);)
        if (at.value == value && (at.sign == TAKES || at.sign == DISCARDS || at.sign == TAKES_TENTATIVE))
            return at.sign;
    return NO_SIGN;
}

static void draw_box(struct diagram *diagram, uint32_t line, uint32_t item, bool tentative, bool discarded)
{
    double x = diagram_x(diagram, line), y = diagram_y(diagram, item);
    if (diagram->row_of[item] < diagram->part.first || diagram->row_of[item] >= diagram->part.end)
        return;
    diagram->signs |= 1u << (tentative ? SIGN_TENTATIVE : SIGN_CHECKPOINT);
    fprintf(diagram->out, "<rect class=\"checkpoint%s\" x=\"%.1f\" y=\"%.1f\" width=\"18\" height=\"10\"/>\n",
            tentative ? " tentative" : "", x - 9, y - 5);
    if (discarded)
        fprintf(diagram->out, "<path class=\"bad\" d=\"M%.1f %.1fl22 -14\"/>\n", x - 11, y + 7);
}

void diagram_draw_checkpoints(struct diagram *diagram)
{
    for (uint32_t c = 0; c < diagram->column_count; c++) {
        uint32_t line = diagram->columns[c], pending = TRACE_NONE;
        for (struct signed_note at = {0}; next_sign(diagram, line, &at);) {
            enum sign fate = at.sign == TAKES || at.sign == TAKES_TENTATIVE ? fate_of(diagram, line, at) : NO_SIGN;
            if (at.sign == TAKES_TENTATIVE)
                draw_box(diagram, line, at.item, fate != TAKES, fate == DISCARDS);
            else if (at.sign == RECORDS || (at.sign == TAKES && at.value != pending))
                draw_box(diagram, line, at.item, false, fate == DISCARDS);
            if (at.sign == TAKES || at.sign == TAKES_TENTATIVE)
                pending = at.sign == TAKES_TENTATIVE ? at.value : TRACE_NONE;
        }
    }
}
