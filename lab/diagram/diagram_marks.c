/* Members: their lines with what they are, when they were down or paused, and what happened at each. */
#include <math.h>

#include "base/time.h"
#include "trace/diagram/diagram_internal.h"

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
        if (to - from < 1 || (span->kind == TRACE_CUT) != cuts ||
            (cuts && diagram_hides(diagram, span_string("cuts"))) ||
            (span->kind == TRACE_FAULT && diagram_hides(diagram, span_string("faults"))))
            continue;
        diagram->signs |= cuts ? 1u << SIGN_CUT : span->kind != TRACE_FAULT ? 1u << SIGN_DOWN : 0;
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

/* What a member is, as its notes and views say. */
struct state {
    struct span name; /* empty: it is nothing special */
    struct span view;
    double from;
};

static void draw_state(struct diagram *diagram, uint32_t line, struct state *state, double to)
{
    if (state->name.size > 0 && to > state->from) {
        fprintf(diagram->out, "<rect class=\"state s%u\" x=\"%.1f\" y=\"%.1f\" width=\"10\" height=\"%.1f\"><title>",
                diagram_colour(state->name), diagram_x(diagram, line) - 5, state->from, to - state->from);
        diagram_text(diagram->out, state->name);
        fputs("</title></rect>\n", diagram->out);
    }
    state->from = to;
}

static void follow_step(struct diagram *diagram, uint32_t item, struct state *state)
{
    const struct trace *trace = diagram->trace;
    const struct trace_item *step = &trace->items[item];
    for (uint32_t d = step->deed_first; d < step->deed_first + step->deed_count; d++) {
        const struct trace_deed *deed = &trace->deeds[d];
        if (deed->kind == EFFECT_VIEW)
            state->view = diagram_field(trace_text(trace, deed->text), span_string("members"));
        if (deed->kind != EFFECT_NOTE || diagram->story.stale[d])
            continue;
        struct span name = diagram_state_of(diagram_note_form(diagram, deed));
        if (name.size == 0 && diagram_state_of(trace_text(trace, deed->name)).size == 0)
            continue;
        draw_state(diagram, step->line, state, diagram_y(diagram, item));
        /* How a transaction ended before the story began is no part of it. */
        bool over = !diagram->story.inside[item] && diagram_lists(span_string("COMMIT,ABORT"), name);
        if (over || !diagram_next_word(&name, ',', &state->name) || diagram_is_plain_state(state->name))
            state->name = (struct span){0};
    }
}

/* The bands behind a line say what the member is: what its last note "A -> B" named. Returns what it is at the top. */
static struct state draw_states(struct diagram *diagram, uint32_t line)
{
    const struct trace *trace = diagram->trace;
    const struct diagram_part *part = &diagram->part;
    struct state state = {.from = part->top}, first = state;
    uint32_t begin = part->end > part->first ? diagram->rows[part->first].item : 0, end = begin;
    for (uint32_t r = part->first; r < part->end; r++)
        end = diagram->rows[r].item_last >= end ? diagram->rows[r].item_last + 1 : end;
    for (uint32_t i = 0; i < end; i++) {
        const struct trace_item *item = &trace->items[i];
        first = i == begin ? state : first;
        if (diagram_is_mark(item, WORLD_MARK_DOWN) && item->node == trace->lines[line].node) {
            draw_state(diagram, line, &state, diagram_y(diagram, i));
            state.name = state.view = (struct span){0};
        } else if (item->line == line && item->kind == TRACE_STEP) {
            follow_step(diagram, i, &state);
        }
    }
    draw_state(diagram, line, &state, part->bottom);
    return first;
}

static void write_centred(const struct diagram *diagram, const char *class, double x, double y,
                          const struct words *words)
{
    if (words->length == 0)
        return;
    fprintf(diagram->out, "<text class=\"%s\" x=\"%.1f\" y=\"%.1f\">", class, x, y);
    diagram_text(diagram->out, words_span(words));
    fputs("</text>\n", diagram->out);
}

/* The member's name, and above it what it is when the picture begins. A view that it shares with its neighbour is said
 * once. */
static void draw_head(const struct diagram *diagram, uint32_t column, struct state state, struct span neighbours_view)
{
    const struct trace *trace = diagram->trace;
    const struct trace_line *line = &trace->lines[diagram->columns[column]];
    struct words name = {.length = 0}, role = {.length = 0};
    diagram_add_member(diagram, line->node, &name);
    if (trace->lines[0].group != trace->lines[trace->line_count - 1].group) {
        words_add_string(&name, " g");
        words_add_number(&name, line->group);
    }
    words_add(&role, state.name);
    if (state.view.size > 0 && state.view.size <= 15 && !span_equal(state.view, neighbours_view)) {
        words_add_string(&role, "view {");
        words_add(&role, state.view);
        words_add_string(&role, "}");
    }
    write_centred(diagram, "head", diagram->xs[column], diagram->part.top - 6, &name);
    write_centred(diagram, "is", diagram->xs[column], diagram->part.top - 22, &role);
}

/* From its arrival to its delivery, or to the member's crash. */
static void draw_held(struct diagram *diagram, uint32_t item)
{
    const struct trace *trace = diagram->trace;
    uint32_t until = diagram->story.held_until[item], line = trace->items[item].line;
    for (const struct trace_span *span = trace->spans; span < trace->spans + trace->span_count; span++)
        if (span->kind == TRACE_DOWN && span->node == trace->items[item].node && span->item_first > item &&
            span->item_first < until)
            until = span->item_first;
    double from = diagram_y(diagram, item), to = diagram_y(diagram, until);
    if (to - from < 1 || !diagram_has_column(diagram, line))
        return;
    diagram->signs |= 1u << SIGN_HELD;
    fprintf(diagram->out, "<rect class=\"held\" x=\"%.1f\" y=\"%.1f\" width=\"8\" height=\"%.1f\"/>\n",
            diagram_x(diagram, line) - 4, from, to - from);
}

void diagram_draw_lines(struct diagram *diagram)
{
    struct span view = {0};
    for (uint32_t c = 0; c < diagram->column_count; c++) {
        struct state first = draw_states(diagram, diagram->columns[c]);
        draw_head(diagram, c, first, view);
        view = first.view;
        fprintf(diagram->out, "<path class=\"line\" d=\"M%.1f %.1fV%.1f\"/>\n", diagram->xs[c], diagram->part.top,
                diagram->part.bottom);
    }
    for (uint32_t i = 0; i < diagram->trace->item_count; i++)
        if (diagram->story.held_until[i] != 0 && diagram->row_of[i] != TRACE_NONE)
            draw_held(diagram, i);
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

/* A short arrow to the line is a client's request, one away from it the answer. */
static void draw_client(struct diagram *diagram, const struct trace_item *item, double x, double y)
{
    struct diagram_client client = diagram_client(diagram->trace, item);
    if (!client.asks && !client.hears)
        return;
    diagram->signs |= 1u << SIGN_CLIENT;
    fprintf(diagram->out, "<path class=\"ask\" d=\"M%.1f %.1f%s\"/>", x - 5, y + (client.asks ? -2 : 2),
            client.asks ? "l-13 -6m13 6l-3 -5m3 5l-6 1" : "l-13 6l3 -5m-3 5l6 1");
}

static void draw_step(struct diagram *diagram, uint32_t r)
{
    const struct trace *trace = diagram->trace;
    const struct diagram_row *row = &diagram->rows[r];
    double x = diagram_x(diagram, row->line);
    bool delivers = false;
    for (uint32_t i = row->item; i <= row->item_last; i++) {
        const struct trace_item *item = &trace->items[i];
        for (uint32_t d = item->deed_first; diagram->row_of[i] == r && d < item->deed_first + item->deed_count; d++) {
            struct span note = trace_text(trace, trace->deeds[d].name);
            delivers |= diagram_shows_deed(diagram, d) &&
                        (trace->deeds[d].kind == EFFECT_DELIVER || diagram_take(&note, "delivers m#"));
        }
    }
    diagram->signs |= delivers ? 1u << SIGN_DELIVERY : 0;
    fputs("<g class=\"event\">", diagram->out);
    draw_title(diagram, row->item);
    fprintf(diagram->out, "<circle class=\"%s\" cx=\"%.1f\" cy=\"%.1f\" r=\"%s\"/>", delivers ? "delivered" : "dot", x,
            row->y, delivers ? "5.5" : "3.5");
    for (uint32_t i = row->item; i <= row->item_last; i++)
        if (diagram->row_of[i] == r && diagram_is_mark(&trace->items[i], WORLD_MARK_CLIENT))
            draw_client(diagram, &trace->items[i], x, row->y);
}

static void draw_violation(const struct diagram *diagram, const struct diagram_row *row, double height)
{
    fputs("<g class=\"violation\">", diagram->out);
    draw_title(diagram, row->item);
    for (int layer = 0; layer < 2; layer++)
        fprintf(diagram->out, "<rect class=\"%s\" x=\"0\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\"/>",
                layer == 0 ? "back" : "broken", row->y - height - 8, diagram->width, height + 14);
}

static void draw_mark(const struct diagram *diagram, const struct diagram_row *row)
{
    fprintf(diagram->out, "<g class=\"mark%s\">", diagram_is_across(diagram, row) ? " across" : "");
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
    fprintf(diagram->out, "<rect class=\"fold\" x=\"0\" y=\"%.1f\" width=\"%.1f\" height=\"16\"/>", row->fold_y - 8,
            diagram->width);
    fprintf(diagram->out, "<text class=\"dim\" x=\"%.1f\" y=\"%.1f\">", diagram->xs[0] + 12, row->fold_y + 4.5);
    if (diagram->story.told)
        fputs("steps left out</text>\n", diagram->out);
    else
        fprintf(diagram->out, "%u rows left out</text>\n", row->folded);
}

/* Lines and arrows end above the remarks with which a story closes. */
static void end_lines(const struct diagram *diagram)
{
    uint32_t r = diagram->row_count;
    while (r > diagram->part.first && diagram_is_remark(diagram, &diagram->rows[r - 1]))
        r--;
    if (r >= diagram->part.end)
        return;
    double top = diagram_baseline(&diagram->rows[r]) - DIAGRAM_TEXT_HEIGHT - 3;
    fprintf(diagram->out, "<rect class=\"back\" x=\"-1\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\"/>\n", top,
            diagram->width + 2, diagram->part.bottom + 5 - top);
}

/* A story counts milliseconds from its beginning; else it is the run's time, in seconds. */
static void draw_times(const struct diagram *diagram)
{
    const struct trace_item *items = diagram->trace->items;
    int64_t shown = -1;
    double y = -INFINITY;
    for (uint32_t r = diagram->part.first; r < diagram->part.end; r++) {
        int64_t at_ns = items[diagram->rows[r].item].at_ns;
        int64_t time = diagram->story.told ? (at_ns - items[diagram->rows[0].item].at_ns) / NS_PER_MS : at_ns / 10000;
        time -= diagram->story.told && time >= 10000 ? time % 100 : 0;
        if (time == shown || diagram->rows[r].y < y + 13 || diagram_is_remark(diagram, &diagram->rows[r]))
            continue;
        shown = time;
        y = diagram->rows[r].y;
        fprintf(diagram->out, "<text class=\"time\" x=\"%.0f\" y=\"%.1f\">",
                diagram->story.told ? diagram_times_width(diagram) : diagram->xs[0] - 22, y + 3.5);
        if (!diagram->story.told)
            fprintf(diagram->out, "%lld.%05lld</text>\n", (long long)(time / 100000), (long long)(time % 100000));
        else if (time < 10000)
            fprintf(diagram->out, "%lld ms</text>\n", (long long)time);
        else
            fprintf(diagram->out, "%.*f s</text>\n", time < 100000 ? 1 : 0, (double)time / 1000);
    }
}

void diagram_draw_rows(struct diagram *diagram)
{
    end_lines(diagram);
    for (uint32_t r = diagram->part.first; r < diagram->part.end; r++) {
        const struct diagram_row *row = &diagram->rows[r];
        const struct trace_item *item = &diagram->trace->items[row->item];
        double height = DIAGRAM_TEXT_HEIGHT * row->shape.lines;
        bool steps = item->kind == TRACE_STEP || item->mark == WORLD_MARK_CLIENT;
        if (row->folded > 0)
            draw_fold(diagram, row);
        /* Each of these opens a group, which the caption belongs to. */
        if (diagram_is_mark(item, WORLD_MARK_VIOLATION))
            draw_violation(diagram, row, height);
        else if (steps && diagram_has_column(diagram, row->line))
            draw_step(diagram, r);
        else if (item->kind == TRACE_MARK)
            draw_mark(diagram, row);
        else
            continue;
        diagram_caption(diagram, r, diagram_baseline(row), diagram->out);
        fputs("</g>\n", diagram->out);
    }
    if (diagram_times_width(diagram) > 0)
        draw_times(diagram);
}
