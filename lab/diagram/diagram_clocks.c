/* Logical clocks in a diagram: Lamport times (Lamport 1978, section "Logical clocks") and vector timestamps (Mattern
 * 1988; Fidge 1988). They are computed from the trace, so any protocol's picture can have them.
 *
 * In a story the events are the dots and the messages are the arrows, so that a reader can check every number. In a
 * debugging picture all steps and messages count, drawn or not, as they do in the interactive page. */
#include "base/time.h"
#include "trace/diagram/diagram_internal.h"

/* With clocks, a reception always begins a row (diagram_select.c). */
static enum trace_count count_in_story(const void *context, uint32_t i)
{
    const struct diagram *diagram = context;
    const struct trace_item *item = &diagram->trace->items[i];
    if (diagram->row_of[i] == TRACE_NONE || diagram->rows[diagram->row_of[i]].item != i ||
        (item->kind == TRACE_MARK && item->mark != WORLD_MARK_CLIENT))
        return TRACE_NO_EVENT;
    bool receives = item->kind == TRACE_STEP && item->arrow != TRACE_NONE && diagram_shows_arrow(diagram, item->arrow);
    return receives ? TRACE_RECEPTION : TRACE_LOCAL_EVENT;
}

static enum trace_count count_of(const struct diagram *diagram, uint32_t item)
{
    return diagram->story.told ? count_in_story(diagram, item) : trace_count_step(diagram->trace, item);
}

/* By how much the script lets that node's clock advance in a millisecond; 0: only events advance it. */
static uint64_t rate_of(const struct diagram *diagram, uint32_t node)
{
    struct span rates = diagram->story.ticks, rate;
    for (uint32_t number = 1; diagram->story.told && diagram_next_word(&rates, ',', &rate); number++)
        if (number == node)
            return diagram_number(rate);
    return 0;
}

struct lamport_clock {
    uint64_t time, tick; /* at its last event; the picture begins with tick 1 */
};

static void find_times(struct diagram *diagram, struct lamport_clock *clocks)
{
    const struct trace *trace = diagram->trace;
    uint64_t *times = diagram->clocks.times;
    int64_t began_ns = diagram->row_count > 0 ? trace->items[diagram->rows[0].item].at_ns : 0;
    for (uint32_t i = 0; i < trace->item_count; i++) {
        const struct trace_item *item = &trace->items[i];
        if (item->line == TRACE_NONE)
            continue;
        struct lamport_clock *clock = &clocks[item->line];
        enum trace_count count = count_of(diagram, i);
        if (count != TRACE_NO_EVENT) {
            uint64_t tick = 1 + (uint64_t)((item->at_ns - began_ns) / NS_PER_MS);
            uint64_t advance = rate_of(diagram, item->node) * (tick - clock->tick);
            *clock = (struct lamport_clock){clock->time + (advance > 0 ? advance : 1), tick};
        }
        if (count == TRACE_RECEPTION && times[trace->arrows[item->arrow].send_item] >= clock->time)
            clock->time = times[trace->arrows[item->arrow].send_item] + 1;
        times[i] = clock->time;
    }
}

bool diagram_find_clocks(struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    struct diagram_clocks *clocks = &diagram->clocks;
    if (clocks->vector &&
        !(diagram->story.told ? trace_vectors_make_by(&clocks->vectors, trace, count_in_story, diagram)
                              : trace_vectors_make(&clocks->vectors, trace)))
        return false;
    if (!clocks->lamport)
        return true;
    struct lamport_clock *latest = heap_alloc_zero(trace->heap, (trace->line_count + 1) * sizeof *latest);
    clocks->times = heap_alloc_zero(trace->heap, ((size_t)trace->item_count + 1) * sizeof *clocks->times);
    bool room = latest != NULL && clocks->times != NULL;
    if (room)
        find_times(diagram, latest);
    heap_free(trace->heap, latest);
    return room;
}

void diagram_free_clocks(struct diagram *diagram)
{
    heap_free(diagram->trace->heap, diagram->clocks.times);
    if (diagram->clocks.vectors.counts != NULL)
        trace_vectors_free(&diagram->clocks.vectors);
}

/* "3 [2 1 0]" */
static void add_timestamp(const struct diagram *diagram, uint32_t item, struct words *out)
{
    if (diagram->clocks.lamport)
        words_add_number(out, diagram->clocks.times[item]);
    if (!diagram->clocks.vector)
        return;
    const uint32_t *vector = trace_vector(&diagram->clocks.vectors, item);
    words_add_string(out, diagram->clocks.lamport ? " [" : "[");
    for (uint32_t c = 0; c < diagram->column_count; c++) {
        words_add_string(out, c > 0 ? " " : "");
        words_add_number(out, vector[diagram->columns[c]]);
    }
    words_add_string(out, "]");
}

void diagram_write_clocks(struct diagram *diagram, uint32_t row, struct diagram_pen *pen)
{
    const struct trace *trace = diagram->trace;
    const struct diagram_row *at = &diagram->rows[row];
    enum trace_count count = diagram_has_clocks(diagram) ? count_of(diagram, at->item) : TRACE_NO_EVENT;
    struct words carried = {.length = 0}, own = {.length = 0};
    if (count == TRACE_NO_EVENT)
        return;
    if (count == TRACE_RECEPTION && diagram_shows_arrow(diagram, trace->items[at->item].arrow)) {
        const struct trace_arrow *arrow = &trace->arrows[trace->items[at->item].arrow];
        uint64_t identity = diagram_carried(trace, trace->deeds[arrow->deed].text);
        words_add_string(&carried, identity != 0 ? "ts(" : "ts");
        if (identity != 0)
            diagram_add_carried(diagram, identity, &carried);
        words_add_string(&carried, identity != 0 ? ")=" : "=");
        add_timestamp(diagram, arrow->send_item, &carried);
        diagram_write(pen, "vector", words_span(&carried));
    }
    words_add_string(&own, diagram->clocks.lamport ? "C=" : "");
    add_timestamp(diagram, at->item_last, &own);
    diagram_write(pen, "vector clock", words_span(&own));
    diagram->signs |= 1u << SIGN_TIMESTAMP | (diagram->clocks.lamport ? 1u << SIGN_LAMPORT : 0) |
                      (diagram->clocks.vector ? 1u << SIGN_VECTOR : 0);
}
