/* Merging journals (trace_merge.h). The next item is the earliest of those that do not wait for their sending. */
#include "trace/trace_merge.h"

#include <stdckdint.h>

#include "base/hash.h"
#include "base/map.h"
#include "base/time.h"
#include "trace/trace_journal.h"

enum {
    CLOCKS_DIFFER_MS = 100, /* by which a sending may seem to be later than its reception */
    GAPS_APART_S = 3,       /* a gap that follows another sooner is not noted again */
};

struct cursor {
    const struct trace_part *part;
    uint32_t next;
    int64_t gap_ns; /* when the last one began */
};

struct merger {
    struct trace *whole;
    struct cursor *cursors;
    uint32_t count;
    struct map under_way; /* by message_key: how many */
    struct map gaps;      /* by second_key: one began then */
    int64_t last_ns;
};

static uint64_t message_key(uint64_t contents, uint32_t from, uint32_t to)
{
    return hash_mix(contents, (uint64_t)from << 32 | to);
}

static uint64_t second_key(uint32_t node, int64_t second)
{
    return (uint64_t)node << 32 | (uint32_t)second;
}

static void count_up(struct merger *merger, struct map *map, uint64_t key)
{
    uint32_t *count = map_at(map, key);
    if (count == NULL)
        merger->whole->cut = true;
    else
        *count = *count == MAP_NONE ? 1 : *count + 1;
}

/* NULL: it has ended. */
static const struct trace_item *item_at(const struct cursor *cursor)
{
    const struct trace *trace = &cursor->part->trace;
    return cursor->next < trace->item_count ? &trace->items[cursor->next] : NULL;
}

/* Within bounds whatever a node has sent, so that one can reckon with it. */
static int64_t time_of(const struct trace_part *part, uint32_t item)
{
    int64_t at_ns;
    bool absurd = ckd_sub(&at_ns, part->trace.items[item].at_ns, part->zero_ns) || at_ns > INT64_MAX / 2;
    return absurd || at_ns < 0 ? -1 : at_ns;
}

static int64_t time_at(const struct cursor *cursor)
{
    return time_of(cursor->part, cursor->next);
}

static const struct cursor *cursor_of(const struct merger *merger, uint32_t node)
{
    for (uint32_t i = 0; i < merger->count; i++)
        if (merger->cursors[i].part->node == node)
            return &merger->cursors[i];
    return NULL;
}

static bool lacks_sending(const struct merger *merger, const struct trace_item *item)
{
    uint32_t count = map_get(&merger->under_way, message_key(item->key, item->from, item->node));
    return item->from != 0 && (count == MAP_NONE || count == 0);
}

/* Is what it receives next among what the sender is about to send? */
static bool waits(const struct merger *merger, const struct cursor *cursor)
{
    const struct trace_item *item = item_at(cursor);
    const struct cursor *sender = lacks_sending(merger, item) ? cursor_of(merger, item->from) : NULL;
    if (sender == NULL)
        return false;
    int64_t until_ns = time_at(cursor) + CLOCKS_DIFFER_MS * NS_PER_MS;
    for (struct cursor ahead = *sender;
         item_at(&ahead) != NULL && time_at(&ahead) <= until_ns && ahead.next - sender->next < JOURNAL_STEPS_A_SECOND;
         ahead.next++)
        for (uint32_t i = 0; i < item_at(&ahead)->deed_count; i++)
            if (sender->part->trace.deeds[item_at(&ahead)->deed_first + i].key == item->key)
                return true;
    return false;
}

static struct cursor *choose(const struct merger *merger)
{
    struct cursor *ready = NULL, *waiting = NULL;
    for (struct cursor *cursor = merger->cursors; cursor < merger->cursors + merger->count; cursor++) {
        if (item_at(cursor) == NULL)
            continue;
        struct cursor **best = waits(merger, cursor) ? &waiting : &ready;
        if (*best == NULL || time_at(cursor) < time_at(*best))
            *best = cursor;
    }
    bool overdue = waiting != NULL &&
                   (ready == NULL || time_at(ready) > time_at(waiting) + CLOCKS_DIFFER_MS * NS_PER_MS);
    return overdue ? waiting : ready;
}

static uint32_t copy_string(struct trace *whole, const struct trace *from, uint32_t string)
{
    return string == TRACE_NONE ? TRACE_NONE : trace_string(whole, trace_text(from, string));
}

static void add_deed(struct merger *merger, uint32_t node, const struct trace_deed *deed, const uint32_t *targets)
{
    trace_add_deed(merger->whole, deed, targets, deed->target_count);
    for (uint32_t i = 0; i < deed->target_count; i++)
        count_up(merger, &merger->under_way, message_key(deed->key, node, targets[i]));
}

static void infer_sending(struct merger *merger, const struct trace_item *reception)
{
    struct trace_item step = {.at_ns = merger->last_ns,
                              .node = reception->from,
                              .group = reception->group,
                              .event = EVENT_TURN,
                              .name = TRACE_NONE,
                              .text = trace_string(merger->whole, span_string(TRACE_INFERRED)),
                              .state = TRACE_NONE};
    struct trace_deed deed = {.kind = EFFECT_SEND,
                              .name = reception->name,
                              .text = reception->text,
                              .key = reception->key,
                              .target_count = 1};
    trace_add_item(merger->whole, &step);
    add_deed(merger, step.node, &deed, &reception->node);
}

static void receive(struct merger *merger, const struct trace_item *item)
{
    if (lacks_sending(merger, item))
        infer_sending(merger, item);
    uint32_t *count = map_at(&merger->under_way, message_key(item->key, item->from, item->node));
    if (count != NULL)
        --*count;
    merger->last_ns++; /* a message takes time */
}

/* Notes a gap; true if it goes on with a series of them. */
static bool is_another_gap(struct merger *merger, struct cursor *cursor)
{
    if (!span_equal(trace_text(&cursor->part->trace, item_at(cursor)->text), span_string(JOURNAL_GAP)))
        return false;
    count_up(merger, &merger->gaps, second_key(cursor->part->node, merger->last_ns / NS_PER_S));
    bool another = cursor->gap_ns > merger->last_ns - GAPS_APART_S * NS_PER_S;
    cursor->gap_ns = merger->last_ns;
    return another;
}

static void take(struct merger *merger, struct cursor *cursor)
{
    const struct trace *from = &cursor->part->trace;
    struct trace_item item = *item_at(cursor);
    if (time_at(cursor) > merger->last_ns)
        merger->last_ns = time_at(cursor);
    if (time_at(cursor) < 0 || is_another_gap(merger, cursor))
        return;
    item.name = copy_string(merger->whole, from, item.name);
    item.text = copy_string(merger->whole, from, item.text);
    item.state = copy_string(merger->whole, from, item.state);
    if (item.from != 0)
        receive(merger, &item);
    item.at_ns = merger->last_ns;
    trace_add_item(merger->whole, &item);
    for (uint32_t i = 0; i < item.deed_count; i++) {
        struct trace_deed deed = from->deeds[item.deed_first + i];
        deed.name = copy_string(merger->whole, from, deed.name);
        deed.text = copy_string(merger->whole, from, deed.text);
        add_deed(merger, item.node, &deed, deed.target_count > 0 ? &from->targets[deed.target_first] : NULL);
    }
}

/* Would the node's journal show what was sent to it then? A gap lasts for a second at most. */
static bool was_listening(const struct merger *merger, uint32_t node, int64_t at_ns)
{
    const struct cursor *cursor = cursor_of(merger, node);
    uint32_t count = cursor != NULL ? cursor->part->trace.item_count : 0;
    if (count == 0 || at_ns < time_of(cursor->part, 0) + CLOCKS_DIFFER_MS * NS_PER_MS ||
        at_ns > time_of(cursor->part, count - 1) - CLOCKS_DIFFER_MS * NS_PER_MS)
        return false;
    for (int64_t second = at_ns / NS_PER_S - 1; second <= at_ns / NS_PER_S + 1; second++)
        if (map_get(&merger->gaps, second_key(node, second)) != MAP_NONE)
            return false;
    return true;
}

static void doubt_losses(const struct merger *merger)
{
    struct trace *whole = merger->whole;
    for (struct trace_arrow *arrow = whole->arrows; arrow < whole->arrows + whole->arrow_count; arrow++)
        if (arrow->fate == TRACE_LOST &&
            !was_listening(merger, whole->lines[arrow->to_line].node, whole->items[arrow->send_item].at_ns))
            arrow->fate = TRACE_UNDER_WAY;
}

bool trace_merge(struct trace *whole, const struct trace_part *parts, uint32_t count)
{
    struct merger merger = {whole, heap_alloc(whole->heap, (count + 1) * sizeof *merger.cursors), .count = count};
    if (merger.cursors == NULL)
        return false;
    map_init(&merger.under_way, whole->heap);
    map_init(&merger.gaps, whole->heap);
    for (uint32_t i = 0; i < count; i++)
        merger.cursors[i] = (struct cursor){.part = &parts[i], .gap_ns = INT64_MIN};
    for (struct cursor *cursor; !whole->cut && (cursor = choose(&merger)) != NULL; cursor->next++)
        take(&merger, cursor);
    map_free(&merger.under_way);
    bool finished = trace_finish(whole) && !whole->cut;
    if (finished)
        doubt_losses(&merger);
    map_free(&merger.gaps);
    heap_free(whole->heap, merger.cursors);
    return finished;
}
