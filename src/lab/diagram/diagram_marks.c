/* Members: their lines with what they are, when they were down or paused, and what happened at each. */
#include "lab/diagram/diagram_internal.h"

/* ---- spans ---- */

static void draw_cut(const struct diagram *diagram, double from, double to)
{
    fprintf(diagram->out, "<rect class=\"cut\" x=\"0\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\"/>\n", from,
            diagram->width, to - from);
    fprintf(diagram->out, "<rect class=\"cutlane\" x=\"0\" y=\"%.1f\" width=\"5\" height=\"%.1f\"/>\n", from,
            to - from);
}

static void draw_node_span(const struct diagram *diagram, const struct trace_span *span, double from, double to)
{
    static const char *const classes[] = {[TRACE_DOWN] = "down", [TRACE_PAUSED] = "paused", [TRACE_FAULT] = "faulty"};
    for (uint32_t c = 0; c < diagram->column_count; c++) {
        if (diagram->trace->lines[diagram->columns[c]].node != span->node)
            continue;
        double x = diagram_x(diagram, diagram->columns[c]);
        if (span->kind == TRACE_DOWN)
            fprintf(diagram->out, "<path class=\"erase\" d=\"M%.1f %.1fV%.1f\"/>", x, from, to);
        double left = span->kind == TRACE_FAULT ? x + 6 : x - 7;
        fprintf(diagram->out, "<rect class=\"%s\" x=\"%.1f\" y=\"%.1f\" width=\"%d\" height=\"%.1f\"/>\n",
                classes[span->kind], left, from, span->kind == TRACE_FAULT ? 3 : 14, to - from);
    }
}

static void draw_spans_of(struct diagram *diagram, bool cuts)
{
    for (uint32_t i = 0; i < diagram->trace->span_count; i++) {
        const struct trace_span *span = &diagram->trace->spans[i];
        double from = diagram_y(diagram, span->item_first), to = diagram_y(diagram, span->item_last);
        if (to - from < 1 || (span->kind == TRACE_CUT) != cuts)
            continue;
        if (cuts)
            draw_cut(diagram, from, to);
        else
            draw_node_span(diagram, span, from, to);
    }
}

void diagram_draw_spans(struct diagram *diagram)
{
    draw_spans_of(diagram, true);
}

/* ---- lines ---- */

struct state {
    uint32_t note; /* string, or TRACE_NONE */
    double from;
};

static void draw_state(struct diagram *diagram, uint32_t line, struct state *state, double to)
{
    if (state->note != TRACE_NONE && to > diagram->top + 1 && to > state->from) {
        struct span name = diagram_state_of(trace_text(diagram->trace, state->note));
        fprintf(diagram->out, "<rect class=\"state s%u\" x=\"%.1f\" y=\"%.1f\" width=\"10\" height=\"%.1f\"><title>",
                diagram_colour(&diagram->states, name), diagram_x(diagram, line) - 5, state->from, to - state->from);
        diagram_text(diagram->out, name);
        fputs("</title></rect>\n", diagram->out);
    }
    state->note = TRACE_NONE;
}

/* The bands behind a line say what the member is: what its last note "A -> B" named. */
static void draw_states(struct diagram *diagram, uint32_t line)
{
    const struct trace *trace = diagram->trace;
    struct state state = {.note = TRACE_NONE, .from = diagram->top};
    uint32_t node = trace->lines[line].node;
    uint32_t last = diagram->row_count > 0 ? diagram->rows[diagram->row_count - 1].item_last : 0;
    for (uint32_t i = 0; i <= last && i < trace->item_count; i++) {
        const struct trace_item *item = &trace->items[i];
        if (item->kind == TRACE_MARK && item->mark == WORLD_MARK_DOWN && item->node == node)
            draw_state(diagram, line, &state, diagram_y(diagram, i));
        if (item->line != line || item->kind != TRACE_STEP)
            continue;
        for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++) {
            uint32_t note = trace->deeds[d].name;
            if (trace->deeds[d].kind != EFFECT_NOTE || diagram_state_of(trace_text(trace, note)).size == 0)
                continue;
            double y = diagram_y(diagram, i);
            draw_state(diagram, line, &state, y);
            state = (struct state){.note = note, .from = y > diagram->top ? y : diagram->top};
        }
    }
    draw_state(diagram, line, &state, diagram->bottom);
}

static void draw_heads(const struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    bool groups = trace->line_count > 0 && trace->lines[0].group != trace->lines[trace->line_count - 1].group;
    if (diagram->clients)
        fprintf(diagram->out, "<text class=\"head dim\" x=\"%.1f\" y=\"%.1f\">clients</text>\n",
                (double)DIAGRAM_MARGIN_X, diagram->top - 10);
    for (uint32_t c = 0; c < diagram->column_count; c++) {
        const struct trace_line *line = &trace->lines[diagram->columns[c]];
        fprintf(diagram->out, "<text class=\"head\" x=\"%.1f\" y=\"%.1f\">%s%u", diagram_x(diagram, diagram->columns[c]),
                diagram->top - 10, line->gateway ? "gateway " : "n", line->node);
        if (groups)
            fprintf(diagram->out, " g%u", line->group);
        fputs("</text>\n", diagram->out);
    }
}

void diagram_draw_lines(struct diagram *diagram)
{
    draw_heads(diagram);
    if (diagram->clients)
        fprintf(diagram->out, "<path class=\"line clients\" d=\"M%.1f %.1fV%.1f\"/>\n", (double)DIAGRAM_MARGIN_X,
                diagram->top, diagram->bottom);
    for (uint32_t c = 0; c < diagram->column_count; c++) {
        draw_states(diagram, diagram->columns[c]);
        fprintf(diagram->out, "<path class=\"line\" d=\"M%.1f %.1fV%.1f\"/>\n",
                diagram_x(diagram, diagram->columns[c]), diagram->top, diagram->bottom);
    }
    draw_spans_of(diagram, false);
}

/* ---- rows ---- */

static void draw_title(const struct diagram *diagram, uint32_t item)
{
    const struct trace *trace = diagram->trace;
    const struct trace_item *at = &trace->items[item];
    const char *kind = at->kind == TRACE_MARK ? trace_mark_name(at->mark) : event_kind_name(at->event);
    fprintf(diagram->out, "<title>%s", kind);
    fputc(' ', diagram->out);
    diagram_text(diagram->out, trace_text(trace, at->name));
    fputc(' ', diagram->out);
    diagram_text(diagram->out, trace_text(trace, at->text));
    if (at->state != TRACE_NONE) {
        fputs("\nafter: ", diagram->out);
        diagram_text(diagram->out, trace_text(trace, at->state));
    }
    fputs("</title>", diagram->out);
}

static void draw_step(const struct diagram *diagram, const struct diagram_row *row)
{
    fputs("<g class=\"event\">", diagram->out);
    draw_title(diagram, row->item);
    fprintf(diagram->out, "<circle class=\"dot\" cx=\"%.1f\" cy=\"%.1f\" r=\"3.5\"/>", diagram_x(diagram, row->line),
            row->y);
}

static void draw_violation(const struct diagram *diagram, const struct diagram_row *row, double height)
{
    fputs("<g class=\"violation\">", diagram->out);
    draw_title(diagram, row->item);
    fprintf(diagram->out, "<rect class=\"broken\" x=\"0\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\"/>",
            row->y - height - 10, diagram->width, height + 24);
    if (diagram_has_column(diagram, row->line))
        fprintf(diagram->out, "<circle class=\"bad\" cx=\"%.1f\" cy=\"%.1f\" r=\"5\"/>", diagram_x(diagram, row->line),
                row->y + 5);
}

static void draw_client(const struct diagram *diagram, const struct diagram_row *row)
{
    bool asks, hears;
    diagram_client(diagram, &diagram->trace->items[row->item], &asks, &hears);
    double from = DIAGRAM_MARGIN_X, to = diagram_has_column(diagram, row->line) ? diagram_x(diagram, row->line) : from;
    fputs("<g class=\"client\">", diagram->out);
    draw_title(diagram, row->item);
    if (to > from && (asks || hears)) {
        double tip = asks ? to - 5 : from + 5, back = asks ? -8 : 8;
        fprintf(diagram->out, "<path class=\"ask\" d=\"M%.1f %.1fH%.1f\"/>", from, row->y, to);
        fprintf(diagram->out, "<path class=\"asktip\" d=\"M%.1f %.1fl%.1f -3.5v7Z\"/>", tip, row->y, back);
    }
    fprintf(diagram->out, "<circle class=\"dot clients\" cx=\"%.1f\" cy=\"%.1f\" r=\"3\"/>", from, row->y);
}

static void draw_mark(const struct diagram *diagram, const struct diagram_row *row)
{
    fputs("<g class=\"mark\">", diagram->out);
    draw_title(diagram, row->item);
    if (!diagram_has_column(diagram, row->line))
        return;
    double x = diagram_x(diagram, row->line);
    if (diagram->trace->items[row->item].mark == WORLD_MARK_DOWN)
        fprintf(diagram->out, "<path class=\"bad crash\" d=\"M%.1f %.1fl14 14m0 -14l-14 14\"/>", x - 7, row->y - 7);
    else
        fprintf(diagram->out, "<rect class=\"markdot\" x=\"%.1f\" y=\"%.1f\" width=\"7\" height=\"7\"/>", x - 3.5,
                row->y - 3.5);
}

static void draw_fold(const struct diagram *diagram, const struct diagram_row *row)
{
    fprintf(diagram->out, "<rect class=\"fold\" x=\"-2\" y=\"%.1f\" width=\"%.1f\" height=\"16\"/>", row->fold_y - 8,
            diagram->width + 4);
    fprintf(diagram->out, "<text class=\"dim\" x=\"%d\" y=\"%.1f\">%u rows left out</text>\n", DIAGRAM_MARGIN_X + 12,
            row->fold_y + 3.5, row->folded);
}

static void draw_times(const struct diagram *diagram)
{
    int64_t shown = -1;
    double y = 0;
    for (uint32_t i = 0; i < diagram->row_count; i++) {
        int64_t time = diagram->trace->items[diagram->rows[i].item].at_ns / 10000;
        if (time == shown || diagram->rows[i].y <= y)
            continue;
        shown = time;
        y = diagram->rows[i].y;
        fprintf(diagram->out, "<text class=\"time\" x=\"78\" y=\"%.1f\">%lld.%05lld</text>\n", y + 3.5,
                (long long)(time / 100000), (long long)(time % 100000));
    }
}

void diagram_draw_rows(struct diagram *diagram)
{
    for (uint32_t i = 0; i < diagram->row_count; i++) {
        const struct diagram_row *row = &diagram->rows[i];
        const struct trace_item *item = &diagram->trace->items[row->item];
        double height = diagram_caption(diagram, i, 0, NULL);
        if (row->folded > 0)
            draw_fold(diagram, row);
        /* Each of these opens a group, which the caption belongs to. */
        if (diagram_is_mark(item, WORLD_MARK_VIOLATION))
            draw_violation(diagram, row, height);
        else if (diagram_is_mark(item, WORLD_MARK_CLIENT))
            draw_client(diagram, row);
        else if (item->kind == TRACE_MARK)
            draw_mark(diagram, row);
        else if (diagram_has_column(diagram, row->line))
            draw_step(diagram, row);
        else
            continue;
        diagram_caption(diagram, i, row->y - 5 - height + DIAGRAM_TEXT_HEIGHT, diagram->out);
        fputs("</g>\n", diagram->out);
    }
    draw_times(diagram);
}
