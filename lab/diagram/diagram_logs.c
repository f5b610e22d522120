/* The members' logs as tables, for `picture { show = "logs" }` (diagram_drawings.h).
 *
 * Each line that the script prints begins a part of the run, and is the title of a table of the logs at that part's
 * end. A log is the word "log=[1.1,2.3]" of a member's state, in which an entry is its index and its term. */
#include "lab/diagram/diagram_drawings.h"
#include "trace/diagram/diagram_internal.h"

struct member {
    struct span state; /* after its last step */
    bool down;
};

static bool has_table(const struct sketch *sketch, struct span title)
{
    for (const struct sketch_item *item = sketch->items; item < sketch->items + sketch->count; item++)
        if (item->kind == SKETCH_TABLE && span_equal(span_string(item->text), title))
            return true;
    return false;
}

static void add_log(const struct diagram *run, uint32_t line, const struct member *member, struct sketch *sketch)
{
    static const enum sketch_tone tones[] = {SKETCH_TEAL,   SKETCH_BLUE,  SKETCH_AMBER,
                                             SKETCH_PURPLE, SKETCH_GREEN, SKETCH_PINK};
    struct words name = {.length = 0};
    struct span log = diagram_field(member->state, span_string("log")), index;
    bool leads = span_equal(diagram_field(member->state, span_string("role")), span_string("leader"));
    diagram_add_member(run, run->trace->lines[line].node, &name);
    sketch_row(sketch);
    sketch_cell(sketch, SKETCH_PLAIN, "%s%s", name.text, member->down ? ", down" : leads ? " leads" : "");
    diagram_take(&log, "[");
    for (struct span entry; diagram_next_word(&log, ',', &entry);) {
        if (!diagram_next_word(&entry, '.', &index) || diagram_number(index) == 0)
            continue;
        unsigned long long term = diagram_number(entry);
        sketch_cell(sketch, tones[term % (sizeof tones / sizeof tones[0])], "%llu.%llu",
                    (unsigned long long)diagram_number(index), term);
    }
}

/* A part that an earlier run has too is drawn once. */
static void add_table(const struct diagram *run, struct span title, const struct member *members, struct sketch *sketch)
{
    if (title.size == 0 || has_table(sketch, title))
        return;
    sketch_add(sketch, (struct sketch_item){.kind = SKETCH_TABLE}, "%.*s", (int)title.size, (const char *)title.data);
    for (uint32_t line = 0; line < run->trace->line_count && line < DIAGRAM_LINES_MAX; line++)
        add_log(run, line, &members[line], sketch);
}

void diagram_add_logs(const struct diagram *run, struct sketch *sketch)
{
    const struct trace *trace = run->trace;
    struct member members[DIAGRAM_LINES_MAX] = {0};
    struct span title = {0};
    if (!run->story.told || !diagram_lists(run->story.show, span_string("logs")))
        return;
    for (const struct trace_item *item = trace->items; item < trace->items + trace->item_count; item++) {
        struct span text = trace_text(trace, item->text);
        if (item->kind == TRACE_STEP && item->line < DIAGRAM_LINES_MAX)
            members[item->line] = (struct member){.state = trace_text(trace, item->state)};
        for (uint32_t line = 0; line < trace->line_count && line < DIAGRAM_LINES_MAX; line++)
            members[line].down |= diagram_is_mark(item, WORLD_MARK_DOWN) && item->node == trace->lines[line].node;
        if (diagram_is_mark(item, WORLD_MARK_NOTE) && diagram_take(&text, TRACE_PRINTED)) {
            add_table(run, title, members, sketch);
            title = text;
        }
    }
    add_table(run, title, members, sketch);
}
