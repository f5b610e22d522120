/* The members' logs as tables, for `picture { show = "logs" }` (diagram_drawings.h).
 *
 * Each line that the script prints begins a part of the run, and is the title of a table of the logs at that part's
 * end; in a failed run the tables are only numbered. A log is the word "log=[1.1,2.3]" of a member's state, in which an
 * entry is its index and its term. Those up to the word "commit" get a tick. */
#include <string.h>

#include "lab/diagram/diagram_drawings.h"
#include "trace/diagram/diagram_internal.h"

struct member {
    struct span state; /* after its last step */
    bool down;
};

#define TICK "\u2713"

/* Whether the items from `first` on stand earlier in the sketch too. */
static bool repeats(const struct sketch *sketch, uint32_t first)
{
    uint32_t count = sketch->count - first;
    for (uint32_t earlier = 0; earlier + count <= first; earlier++) {
        uint32_t same = 0;
        while (same < count && strcmp(sketch->items[earlier + same].text, sketch->items[first + same].text) == 0)
            same++;
        if (same == count)
            return true;
    }
    return false;
}

static void add_log(const struct diagram *run, uint32_t line, const struct member *member, struct sketch *sketch)
{
    static const enum sketch_tone tones[] = {SKETCH_TEAL,   SKETCH_BLUE,  SKETCH_AMBER,
                                             SKETCH_PURPLE, SKETCH_GREEN, SKETCH_PINK};
    struct words name = {.length = 0};
    struct span log = diagram_field(member->state, span_string("log")), index;
    bool leads = span_equal(diagram_field(member->state, span_string("role")), span_string("leader"));
    uint64_t commit = diagram_number(diagram_field(member->state, span_string("commit")));
    diagram_add_member(run, run->trace->lines[line].node, &name);
    sketch_row(sketch);
    sketch_cell(sketch, SKETCH_PLAIN, "%s%s", name.text, member->down ? ", down" : leads ? " leads" : "");
    diagram_take(&log, "[");
    for (struct span entry; diagram_next_word(&log, ',', &entry);) {
        if (!diagram_next_word(&entry, '.', &index) || diagram_number(index) == 0)
            continue;
        unsigned long long term = diagram_number(entry);
        sketch_cell(sketch, tones[term % (sizeof tones / sizeof tones[0])], "%llu.%llu%s",
                    (unsigned long long)diagram_number(index), term, diagram_number(index) <= commit ? TICK : "");
    }
}

/* A part that an earlier run has too is drawn once. */
static void add_table(const struct diagram *run, struct span title, const struct member *members, struct sketch *sketch)
{
    uint32_t first = sketch->count;
    if (title.size == 0)
        return;
    sketch_add(sketch, (struct sketch_item){.kind = SKETCH_TABLE}, "%.*s", (int)title.size, (const char *)title.data);
    for (uint32_t line = 0; line < run->trace->line_count && line < DIAGRAM_LINES_MAX; line++)
        add_log(run, line, &members[line], sketch);
    if (repeats(sketch, first))
        sketch->count = first;
    else if (first == 0)
        sketch_remark(sketch, "index.term; " TICK ": known committed");
}

void diagram_add_logs(const struct diagram *run, struct sketch *sketch)
{
    const struct trace *trace = run->trace;
    struct member members[DIAGRAM_LINES_MAX] = {0};
    struct span title = {0};
    char numbered[32];
    uint32_t parts = 0;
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
            snprintf(numbered, sizeof numbered, "the logs after part %u", ++parts);
            title = run->story.failed ? span_string(numbered) : text;
        }
    }
    add_table(run, run->story.failed ? span_string("the logs at the end") : title, members, sketch);
}
