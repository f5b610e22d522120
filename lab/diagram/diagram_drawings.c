/* The drawings of a run (diagram_drawings.h). */
#include "lab/diagram/diagram_drawings.h"

#include "trace/diagram/diagram_internal.h"

enum { HOPS_MAX = 40 };

/* The node of the last panel that stands for the member of this line, counted from 1; 0: there is none. */
static uint32_t node_of(const struct sketch *sketch, const struct trace_line *line)
{
    uint32_t count = 0, found = 0;
    for (const struct sketch_item *item = sketch->items; item < sketch->items + sketch->count; item++) {
        if (item->kind <= SKETCH_MAP)
            count = found = 0;
        count += item->kind == SKETCH_NODE;
        found = item->kind == SKETCH_NODE && item->b == line->node ? count : found;
    }
    return found;
}

/* The types of the messages in a drawing, which get the colours in turn. */
struct types {
    uint32_t names[HOPS_MAX], count;
};

static enum sketch_tone tone_of(struct types *types, uint32_t name)
{
    static const enum sketch_tone tones[] = {SKETCH_BLUE, SKETCH_GREEN, SKETCH_PINK, SKETCH_AMBER, SKETCH_PURPLE};
    uint32_t place = 0;
    while (place < types->count && types->names[place] != name)
        place++;
    types->names[place] = name;
    types->count += place == types->count;
    return tones[place % (sizeof tones / sizeof tones[0])];
}

/* The messages that the diagram shows between two items, if the list has their type or the first word of their label.
 */
static void add_hops(struct diagram *run, struct sketch *sketch, struct span list, uint32_t begin, uint32_t end)
{
    const struct trace *trace = run->trace;
    struct types types = {.count = 0};
    uint32_t hops = 0;
    for (uint32_t a = 0; a < trace->arrow_count; a++) {
        const struct trace_arrow *arrow = &trace->arrows[a];
        if (arrow->send_item < begin || arrow->send_item >= end || (run->story.arrows[a] & ARROW_SHOWN) == 0)
            continue;
        const struct trace_deed *deed = &trace->deeds[arrow->deed];
        struct words label = {.length = 0};
        diagram_label(run, deed->name, deed->text, true, &label);
        struct span rest = words_span(&label), word = rest;
        diagram_next_word(&rest, ' ', &word);
        struct sketch_item hop = {.kind = SKETCH_HOP,
                                  .a = node_of(sketch, &trace->lines[arrow->from_line]),
                                  .b = node_of(sketch, &trace->lines[arrow->to_line]),
                                  .c = (run->story.arrows[a] & ARROW_LOST) != 0};
        if (hop.a == 0 || hop.b == 0 ||
            !(diagram_lists(list, word) || diagram_lists(list, trace_text(trace, deed->name))))
            continue;
        if (hops++ >= HOPS_MAX)
            continue;
        hop.tone = hop.c != 0 ? SKETCH_RED : tone_of(&types, deed->name);
        sketch_add(sketch, hop, "%s", label.text);
    }
    if (hops > HOPS_MAX)
        sketch_remark(sketch, "later messages left out: %u", hops - HOPS_MAX);
}

static bool is_down(const struct trace *trace, uint32_t node, uint32_t item)
{
    for (const struct trace_span *span = trace->spans; span < trace->spans + trace->span_count; span++)
        if (span->kind == TRACE_DOWN && span->node == node && span->item_first < item && item < span->item_last)
            return true;
    return false;
}

/* A node that stands for a member, as that is at this item. */
static void add_member(struct diagram *run, struct sketch *sketch, struct sketch_item node, uint32_t item)
{
    struct words name = {.length = 0};
    bool down = is_down(run->trace, node.b, item);
    if (node.text[0] == '\0')
        diagram_add_member(run, node.b, &name);
    node.tone = down ? SKETCH_RED : node.tone;
    sketch_add(sketch, node, "%s%s%s", node.text, name.text, down ? ", down" : "");
}

void diagram_add_drawings(struct diagram *run, struct sketch *sketch)
{
    const struct trace *trace = run->trace;
    uint32_t since = 0; /* the last drawing with messages */
    diagram_add_logs(run, sketch);
    diagram_add_vectors(run, sketch);
    for (uint32_t i = 0; run->story.told && i < trace->item_count; i++) {
        struct span line;
        struct sketch_item item;
        if (!diagram_is_direction(trace, &trace->items[i], "draw", &line) || !sketch_parse_item(line, &item))
            continue;
        if (item.kind == SKETCH_MESSAGES) {
            add_hops(run, sketch, span_string(item.text), since, i);
            since = i;
            continue;
        }
        if (item.kind == SKETCH_NODE && item.b != 0)
            add_member(run, sketch, item, i);
        else
            sketch_add(sketch, item, "%s", item.text);
    }
}
