/* The vectors of the Byzantine generals as a table, for `picture { show = "vectors" }` (diagram_drawings.h).
 *
 * Each loyal member has a block of columns, with the words of its last state: "heard" is what the others told it of
 * themselves, "fromN" the vector that member N passed on, and "vector" the result. */
#include "lab/diagram/diagram_drawings.h"
#include "trace/diagram/diagram_internal.h"

struct general {
    struct span state, own; /* `own`: its true value */
    bool traitor;
};

struct generals {
    struct diagram *run;
    struct sketch *sketch;
    struct general all[DIAGRAM_LINES_MAX];
    uint32_t count;
};

static struct span word_of(const struct general *general, const char *name)
{
    return diagram_field(general->state, span_string(name));
}

static bool has_block(const struct general *general)
{
    return !general->traitor && word_of(general, "heard").size > 0;
}

static void read_generals(struct generals *generals)
{
    const struct trace *trace = generals->run->trace;
    for (const struct trace_item *item = trace->items; item < trace->items + trace->item_count; item++) {
        if (item->line >= generals->count)
            continue;
        if (item->kind == TRACE_STEP)
            generals->all[item->line].state = trace_text(trace, item->state);
        generals->all[item->line].traitor |= diagram_is_mark(item, WORLD_MARK_FAULT) &&
                                             span_equal(trace_text(trace, item->text), span_string("adversary"));
    }
    for (uint32_t line = 0; line < generals->count; line++) {
        struct span heard = word_of(&generals->all[line], "heard");
        for (uint32_t place = 0; place <= line; place++)
            diagram_next_word(&heard, ',', &generals->all[line].own);
    }
}

static void add_vector(struct generals *generals, struct span vector, enum sketch_tone right)
{
    bool given = !span_equal(vector, span_string("none"));
    sketch_cell(generals->sketch, SKETCH_PLAIN, " ");
    for (uint32_t place = 0; place < generals->count; place++) {
        struct span value = {};
        struct words words = {};
        enum sketch_tone tone = SKETCH_PLAIN;
        if (given && diagram_next_word(&vector, ',', &value))
            tone = span_equal(value, generals->all[place].own) ? right : SKETCH_RED;
        bool unknown = span_equal(value, span_string("UNKNOWN"));
        diagram_add_shortened(generals->run, unknown ? span_string("?") : value, &words);
        sketch_cell(generals->sketch, unknown ? SKETCH_GREY : tone, "%s", words.text);
    }
}

static void add_row(struct generals *generals, const char *label, const char *word, enum sketch_tone right)
{
    sketch_row(generals->sketch);
    sketch_cell(generals->sketch, SKETCH_PLAIN, "%s", label);
    for (const struct general *general = generals->all; general < generals->all + generals->count; general++)
        if (has_block(general))
            add_vector(generals, word_of(general, word), right);
}

static void add_head(struct generals *generals)
{
    sketch_row(generals->sketch);
    sketch_cell(generals->sketch, SKETCH_BOLD, "the table of");
    for (uint32_t line = 0; line < generals->count; line++) {
        struct words name = {};
        diagram_add_member(generals->run, generals->run->trace->lines[line].node, &name);
        for (uint32_t cell = 0; has_block(&generals->all[line]) && cell <= generals->count; cell++)
            sketch_cell(generals->sketch, SKETCH_BOLD, "%s", cell == 1 ? name.text : "");
    }
}

void diagram_add_vectors(struct diagram *run, struct sketch *sketch)
{
    if (!run->story.told || !diagram_lists(run->story.show, span_string("vectors")) ||
        run->trace->line_count > DIAGRAM_LINES_MAX)
        return;
    struct generals generals = {.run = run, .sketch = sketch, .count = run->trace->line_count};
    struct span title = run->options->runs > 1 ? run->story.heading : span_string("");
    read_generals(&generals);
    sketch_add(sketch, (struct sketch_item){.kind = SKETCH_TABLE}, "%.*s", (int)title.size, (const char *)title.data);
    add_head(&generals);
    add_row(&generals, "heard directly", "heard", SKETCH_BLUE);
    for (uint32_t line = 0; line < generals.count; line++) {
        struct words label = {}, word = {};
        words_add_string(&label, "vector from ");
        diagram_add_member(run, run->trace->lines[line].node, &label);
        words_add_string(&label, generals.all[line].traitor ? ", traitor" : "");
        words_add_string(&word, "from");
        words_add_number(&word, run->trace->lines[line].node);
        add_row(&generals, label.text, word.text, SKETCH_BLUE);
    }
    add_row(&generals, "result", "vector", SKETCH_GREEN);
    sketch_remark(sketch, "red: not that member's true value; ?: UNKNOWN, as nothing has a majority");
}
