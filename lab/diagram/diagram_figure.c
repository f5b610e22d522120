/* State machines and tables as SVG (diagram_figure.h).
 *
 * The way to COMMIT runs down the middle of a panel. ABORT stands to the left of READY, and a move that skips a state
 * goes round on the right. Each arrow has its cause above a line, and what is sent below it. */
#include "lab/diagram/diagram_figure.h"

#include <math.h>
#include <string.h>

#include "lab/sketch/sketch.h"
#include "trace/diagram/diagram_internal.h"
#include "lessons/commit/commit_machine.h"

enum { EDGE = 14, PANEL_WIDTH = 590, MIDDLE = 345, LEFT = 60, ROUND = 565, LEVEL_HEIGHT = 125, HEAD_HEIGHT = 75 };
enum { HALF_WIDTH = 54, HALF_HEIGHT = 18, TABLE_WIDTH = 900, ROW_HEIGHT = 56 };

struct point {
    double x, y;
};

/* A figure that is being drawn. */
struct figure {
    FILE *out;
    const struct diagram *runs;
    uint32_t count;
    bool pale; /* some of it is */
};

static bool has_deed(const struct trace *trace, const struct trace_item *step, const char *name, const char *state)
{
    const struct trace_deed *first = trace->deeds + step->deed_first;
    for (const struct trace_deed *deed = first; deed < first + step->deed_count; deed++)
        if (span_equal(trace_text(trace, deed->name), span_string(name)) &&
            (state == nullptr ||
             span_equal(diagram_field(trace_text(trace, deed->text), span_string("state")), span_string(state))))
            return true;
    return false;
}

/* Opens a group, which is pale unless a step of some run is an example of `what`. */
static void begin_part(struct figure *figure, const void *what,
                       bool (*is_example)(const struct trace *, const struct trace_item *, const void *))
{
    bool seen = false;
    for (const struct diagram *run = figure->runs; run < figure->runs + figure->count; run++)
        for (uint32_t i = 0; i < run->trace->item_count && !seen; i++)
            seen = run->trace->items[i].deed_count > 0 && is_example(run->trace, &run->trace->items[i], what);
    figure->pale |= !seen;
    fputs(seen ? "<g>" : "<g class=\"unseen\" opacity=\".3\">", figure->out);
}

static void draw_state(FILE *out, struct point at, const char *name)
{
    uint32_t colour = diagram_colour(span_string(name));
    fprintf(out,
            "<rect class=\"back m%u\" stroke-width=\"2.5\" x=\"%.0f\" y=\"%.0f\" width=\"%d\" height=\"%d\" rx=\"%d\"/>"
            "<text class=\"head t%u\" x=\"%.0f\" y=\"%.0f\">%s</text>\n",
            colour, at.x - HALF_WIDTH, at.y - HALF_HEIGHT, 2 * HALF_WIDTH, 2 * HALF_HEIGHT, HALF_HEIGHT, colour, at.x,
            at.y + 6, name);
}

/* ---- state machines ---- */

/* Through two to four points, in straight lines. */
static void draw_arrow(FILE *out, const struct point *points, size_t count, bool dashed)
{
    struct point tip = points[count - 1], before = points[count - 2];
    fprintf(out, "<path class=\"ask\"%s d=\"", dashed ? " stroke-dasharray=\"5 4\"" : "");
    for (size_t i = 0; i < count; i++)
        fprintf(out, "%c%.0f %.0f", i == 0 ? 'M' : 'L', points[i].x, points[i].y);
    fputs("\"/><path class=\"dot\" d=\"M0 0l-11 -5v10z\" transform=\"", out);
    sketch_write_heading(out, (struct sketch_point){before.x, before.y}, (struct sketch_point){tip.x, tip.y});
    fputs("\"/>\n", out);
}

/* `at` is the left end of its lowest line. */
static void draw_label(FILE *out, struct point at, const struct commit_move *move)
{
    bool sends = move->sends[0] != '\0';
    double width = DIAGRAM_CHARACTER_WIDTH * fmax((double)strlen(move->cause), (double)strlen(move->sends));
    fprintf(out, "<text%s x=\"%.0f\" y=\"%.0f\">%s</text>", move->after_failure ? " class=\"dim\"" : "", at.x,
            at.y - (sends ? 20 : 0), move->cause);
    if (sends)
        fprintf(out,
                "<path class=\"rule\" d=\"M%.0f %.0fh%.0f\"/><text class=\"said t%u\" x=\"%.0f\" y=\"%.0f\">%s</text>",
                at.x, at.y - 14, width, diagram_colour(span_string(move->sends)), at.x, at.y, move->sends);
    putc('\n', out);
}

static void draw_move(FILE *out, const struct point *places, const struct commit_move *move, double left)
{
    struct point from = places[move->from], to = places[move->to];
    struct point label = {to.x + HALF_WIDTH + 14, from.y - 9}, points[4] = {{from.x - HALF_WIDTH, from.y}};
    size_t count = 2;
    if (move->to == MACHINE_ABORT && move->from == MACHINE_READY) {
        points[1] = (struct point){to.x + HALF_WIDTH, to.y};
        label.x -= 8;
    } else if (move->to == MACHINE_ABORT) {
        points[1] = (struct point){to.x, from.y};
        points[count++] = (struct point){to.x, to.y + (from.y < to.y ? -HALF_HEIGHT : HALF_HEIGHT)};
        label.x = to.x + 20;
    } else if (to.y - from.y <= LEVEL_HEIGHT) {
        points[0] = (struct point){from.x, from.y + HALF_HEIGHT};
        points[1] = (struct point){to.x, to.y - HALF_HEIGHT};
        label = (struct point){from.x + 12, (from.y + to.y) / 2 + 12};
    } else {
        points[0].x = from.x + HALF_WIDTH;
        points[1] = (struct point){left + ROUND, from.y};
        points[count++] = (struct point){left + ROUND, to.y};
        points[count++] = (struct point){to.x + HALF_WIDTH, to.y};
        label.x -= 8;
    }
    draw_arrow(out, points, count, move->after_failure);
    draw_label(out, label, move);
}

static bool makes_move(const struct trace *trace, const struct trace_item *step, const void *move)
{
    return has_deed(trace, step, ((const struct commit_move *)move)->note, nullptr);
}

static double draw_machine(struct figure *figure, const struct commit_machine *machine, double left, double top)
{
    FILE *out = figure->out;
    struct point places[MACHINE_PREABORT + 1] = {0};
    uint32_t used = 0;
    double y = top + HEAD_HEIGHT - LEVEL_HEIGHT;
    for (const struct commit_move *move = machine->moves; move->note != NULL; move++)
        used |= 1u << move->from | 1u << move->to;
    for (unsigned state = MACHINE_INIT; state <= MACHINE_COMMIT; state++)
        if ((used >> state & 1) != 0)
            places[state] = (struct point){left + MIDDLE, y += LEVEL_HEIGHT};
    places[MACHINE_ABORT] = (struct point){left + LEFT, places[MACHINE_READY].y};
    fprintf(out, "<text class=\"heading\" x=\"%.0f\" y=\"%.0f\">%s</text>\n", left, top + 16,
            machine->coordinates ? "the coordinator" : "a participant");
    for (const struct commit_move *move = machine->moves; move->note != NULL; move++)
        if (move->cause[0] != '\0') {
            begin_part(figure, move, makes_move);
            draw_move(out, places, move, left);
            fputs("</g>\n", out);
        }
    for (unsigned state = MACHINE_INIT; state <= MACHINE_ABORT; state++)
        if ((used >> state & 1) != 0)
            draw_state(out, places[state], commit_state_name((uint8_t)state, machine->coordinates));
    return y + HALF_HEIGHT;
}

static double draw_legend(const struct figure *figure, double top, const char *words)
{
    fprintf(figure->out, "<text class=\"dim\" x=\"%d\" y=\"%.0f\">%s%s</text>\n", EDGE, top + 32, words,
            figure->pale ? "; pale: in no run" : "");
    return top + 46;
}

static double draw_roles(struct figure *figure, const struct commit_roles *roles, double top, const char *legend)
{
    double bottom = draw_machine(figure, &roles->coordinator, EDGE, top);
    return draw_legend(figure, fmax(bottom, draw_machine(figure, &roles->participant, EDGE + PANEL_WIDTH, top)),
                       legend);
}

#define LEGEND "above a line: what happens; below it: what the member sends"

static double draw_two_phases(FILE *out, double top, const struct diagram *runs, uint32_t count)
{
    return draw_roles(&(struct figure){out, runs, count, false}, &two_phase_roles, top, LEGEND);
}

static double draw_three_phases(FILE *out, double top, const struct diagram *runs, uint32_t count)
{
    return draw_roles(&(struct figure){out, runs, count, false}, &three_phase_roles, top,
                      LEGEND "; dashed: only after a crash or a lost message");
}

/* ---- cooperative termination ---- */

static bool follows_advice(const struct trace *trace, const struct trace_item *step, const void *advice)
{
    static const char *const told[] = {[MACHINE_READY] = "1", [MACHINE_COMMIT] = "2", [MACHINE_ABORT] = "3"};
    const struct commit_advice *row = advice;
    return has_deed(trace, step, "DECISION", told[row->answers]) &&
           has_deed(trace, step, "INIT -> ABORT", nullptr) == (row->found == MACHINE_INIT);
}

static double draw_termination(FILE *out, double top, const struct diagram *runs, uint32_t count)
{
    struct figure figure = {out, runs, count, false};
    static const char *const heads[] = {"the state of Q", "what Q does", "what P does, which is READY"};
    static const int columns[] = {EDGE, 200, 600};
    for (size_t i = 0; i < 3; i++)
        fprintf(out, "<text class=\"heading\" x=\"%d\" y=\"%.0f\">%s</text>\n", columns[i], top + 26, heads[i]);
    top += 38;
    for (const struct commit_advice *row = commit_advice; row < commit_advice + COMMIT_ADVICE_COUNT; row++) {
        double y = top + ROW_HEIGHT / 2.0;
        bool decides = row->becomes != MACHINE_READY;
        fprintf(out, "<path class=\"rule\" d=\"M%d %.0fH%d\"/>\n", EDGE, top, TABLE_WIDTH - EDGE);
        begin_part(&figure, row, follows_advice);
        draw_state(out, (struct point){EDGE + HALF_WIDTH, y}, commit_state_name(row->found, false));
        fprintf(out, "<text x=\"%d\" y=\"%.0f\">%s %s%s</text>\n", columns[1], y + 5,
                row->answers == row->found ? "answers" : "moves to", commit_state_name(row->answers, false),
                row->answers == row->found ? "" : ", stores that, and then answers");
        fprintf(out, "<text x=\"%d\" y=\"%.0f\">%s</text>\n", columns[2], y + 5, decides ? "moves to" : "asks another");
        if (decides)
            draw_state(out, (struct point){columns[2] + 80 + HALF_WIDTH, y}, commit_state_name(row->becomes, false));
        fputs("</g>\n", out);
        top += ROW_HEIGHT;
    }
    return draw_legend(&figure, top - 10,
                       "if all whom P can reach are READY, it is blocked until the coordinator is back");
}

const struct diagram_figure *diagram_figure_find(struct span name)
{
    static const struct diagram_figure figures[] = {
        {"two-phase-commit", 2 * PANEL_WIDTH + EDGE, draw_two_phases},
        {"three-phase-commit", 2 * PANEL_WIDTH + EDGE, draw_three_phases},
        {"termination", TABLE_WIDTH, draw_termination},
        {"tmr-circuit", DIAGRAM_CIRCUIT_WIDTH, diagram_draw_circuits},
    };
    for (size_t i = 0; i < sizeof figures / sizeof figures[0]; i++)
        if (span_equal(name, span_string(figures[i].name)))
            return &figures[i];
    return NULL;
}
