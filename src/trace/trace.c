/* Filling a trace: growing arrays and clean strings. */
#include "trace/trace.h"

#include <string.h>

#include "base/array.h"
#include "base/utf8.h"

static const char *const mark_names[] = {
    [WORLD_MARK_NOTE] = "note",   [WORLD_MARK_UP] = "up",         [WORLD_MARK_DOWN] = "down",
    [WORLD_MARK_PAUSED] = "paused", [WORLD_MARK_RUNS] = "runs",   [WORLD_MARK_CUT] = "cut",
    [WORLD_MARK_HEALED] = "healed", [WORLD_MARK_LOST] = "lost",   [WORLD_MARK_FAULT] = "fault",
    [WORLD_MARK_FAULT_END] = "fault-end", [WORLD_MARK_CLIENT] = "client", [WORLD_MARK_VIOLATION] = "violation",
};
enum { MARK_COUNT = sizeof mark_names / sizeof mark_names[0] };

const char *trace_mark_name(enum world_mark mark)
{
    return (unsigned)mark < MARK_COUNT ? mark_names[mark] : "?";
}

bool trace_mark_find(struct span name, enum world_mark *out)
{
    for (unsigned i = 0; i < MARK_COUNT; i++)
        if (span_equal(name, span_string(mark_names[i]))) {
            *out = (enum world_mark)i;
            return true;
        }
    return false;
}

void trace_init(struct trace *trace, struct heap *heap)
{
    *trace = (struct trace){.heap = heap, .title = TRACE_NONE, .protocol = TRACE_NONE, .last_step = TRACE_NONE};
    intern_init(&trace->strings, heap);
}

void trace_free(struct trace *trace)
{
    heap_free(trace->heap, trace->items);
    heap_free(trace->heap, trace->deeds);
    heap_free(trace->heap, trace->targets);
    heap_free(trace->heap, trace->arrows);
    heap_free(trace->heap, trace->lines);
    heap_free(trace->heap, trace->spans);
    intern_free(&trace->strings);
    trace_init(trace, trace->heap);
}

/* ---- strings ---- */

uint32_t trace_string(struct trace *trace, struct span text)
{
    uint8_t clean[TRACE_TEXT_MAX];
    size_t length = 0;
    for (size_t i = 0; i < text.size;) {
        size_t size = utf8_printable_size(span_of(text.data + i, text.size - i));
        size_t taken = size == 0 ? 1 : size;
        if (length + taken > sizeof clean)
            break;
        if (size == 0)
            clean[length] = '?';
        else
            memcpy(clean + length, text.data + i, size);
        length += taken;
        i += taken;
    }
    uint32_t id = intern_id(&trace->strings, span_of(clean, length));
    if (id == INTERN_NONE)
        trace->cut = true;
    return id;
}

void trace_set_title(struct trace *trace, const char *title, const char *protocol)
{
    trace->title = trace_string(trace, span_string(title));
    trace->protocol = trace_string(trace, span_string(protocol));
}

/* ---- items ---- */

struct trace_item *trace_add_item(struct trace *trace, const struct trace_item *item)
{
    trace->cut = trace->cut || trace->item_count >= TRACE_ITEMS_MAX ||
                 !array_reserve(trace->heap, &trace->items, &trace->item_capacity, trace->item_count + 1);
    if (trace->cut)
        return NULL;
    if (item->kind == TRACE_STEP)
        trace->last_step = trace->item_count;
    struct trace_item *added = &trace->items[trace->item_count++];
    *added = *item;
    added->line = added->arrow = TRACE_NONE;
    added->deed_first = trace->deed_count;
    added->deed_count = 0;
    return added;
}

bool trace_add_deed(struct trace *trace, const struct trace_deed *deed, const uint32_t *targets, uint32_t target_count)
{
    if (trace->cut || trace->last_step == TRACE_NONE)
        return false;
    uint64_t all_targets = (uint64_t)trace->target_count + target_count;
    trace->cut = !array_reserve(trace->heap, &trace->deeds, &trace->deed_capacity, trace->deed_count + 1) ||
                 !array_reserve(trace->heap, &trace->targets, &trace->target_capacity, all_targets);
    if (trace->cut)
        return false;
    struct trace_deed *added = &trace->deeds[trace->deed_count++];
    *added = *deed;
    added->target_first = trace->target_count;
    added->target_count = target_count;
    added->arrow_first = TRACE_NONE;
    if (target_count > 0)
        memcpy(trace->targets + trace->target_count, targets, target_count * sizeof *targets);
    trace->target_count += target_count;
    trace->items[trace->last_step].deed_count++;
    return true;
}
