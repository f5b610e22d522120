/* Which items a diagram shows, and which of them stand at one height. */
#include <string.h>

#include "trace/diagram/diagram_internal.h"

bool diagram_shows_arrow(const struct diagram *diagram, uint32_t arrow)
{
    uint32_t deed = diagram->trace->arrows[arrow].deed;
    if (diagram->story.told)
        return (diagram->story.arrows[arrow] & ARROW_SHOWN) != 0;
    return (diagram->routine == NULL || !diagram->routine[deed]) &&
           !diagram_hides(diagram, trace_text(diagram->trace, diagram->trace->deeds[deed].name));
}

bool diagram_shows_sending(const struct diagram *diagram, uint32_t deed)
{
    const struct trace_deed *at = &diagram->trace->deeds[deed];
    for (uint32_t t = 0; at->kind == EFFECT_SEND && t < at->target_count; t++)
        if (diagram_shows_arrow(diagram, at->arrow_first + t))
            return true;
    return false;
}

/* A story leaves out what members say to themselves, and what nobody is known to have sent unless it is forged. */
bool diagram_shows_reception(const struct diagram *diagram, const struct trace_item *item)
{
    if (item->arrow != TRACE_NONE)
        return diagram_shows_arrow(diagram, item->arrow);
    struct span name = trace_text(diagram->trace, item->name);
    const char *background = diagram->story.picture->background;
    if (diagram->story.told && (diagram->story.of_groups || diagram_hides(diagram, span_string("messages")) ||
                                (background != NULL && diagram_lists(span_string(background), name))))
        return false;
    return item->event == EVENT_MESSAGE && !diagram_hides(diagram, name);
}

bool diagram_is_narration(const struct trace *trace, const struct trace_item *item)
{
    static const char *const beginnings[] = {TRACE_SEEN, TRACE_MISSED, TRACE_PRINTED};
    for (size_t i = 0; diagram_is_mark(item, WORLD_MARK_NOTE) && i < sizeof beginnings / sizeof beginnings[0]; i++) {
        struct span text = trace_text(trace, item->text);
        if (text.size >= strlen(beginnings[i]) && memcmp(text.data, beginnings[i], strlen(beginnings[i])) == 0)
            return true;
    }
    return false;
}

struct diagram_client diagram_client(const struct trace *trace, const struct trace_item *item)
{
    struct diagram_client client = {.all = trace_text(trace, item->text)};
    diagram_take(&client.all, "client ");
    client.what = client.all;
    diagram_next_word(&client.what, ' ', &client.number);
    client.asks = diagram_take(&client.what, "asks ");
    client.hears = !client.asks && diagram_take(&client.what, "hears");
    diagram_take(&client.what, " ");
    return client;
}

uint32_t diagram_request_of(const struct trace *trace, uint32_t item)
{
    struct span number = diagram_client(trace, &trace->items[item]).number;
    while (item-- > 0) {
        if (!diagram_is_mark(&trace->items[item], WORLD_MARK_CLIENT))
            continue;
        struct diagram_client client = diagram_client(trace, &trace->items[item]);
        if (client.asks && span_equal(client.number, number))
            return item;
    }
    return TRACE_NONE;
}

/* A story may hide a command by its name. That a multicast was accepted says nothing where its deliveries are drawn. */
static bool client_shows(const struct diagram *diagram, const struct trace_item *item)
{
    const struct trace *trace = diagram->trace;
    if (diagram_hides(diagram, span_string("clients")))
        return false;
    if (!diagram->story.told)
        return true;
    struct diagram_client client = diagram_client(trace, item);
    uint32_t own = (uint32_t)(item - trace->items), request = client.asks ? own : diagram_request_of(trace, own);
    struct span command = request != TRACE_NONE ? diagram_client(trace, &trace->items[request]).what : (struct span){0};
    struct span name;
    if (!diagram_next_word(&command, ' ', &name))
        return true;
    bool receipt = client.hears && span_equal(client.what, span_string("OK")) &&
                   span_equal(name, span_string("PUBLISH"));
    struct words entry = {.length = 0};
    words_add_string(&entry, "command ");
    words_add(&entry, name);
    return !receipt && !diagram_hides(diagram, words_span(&entry));
}

/* Of the notes a story has what its script prints, or once it has failed what the script misses. */
static bool note_shows(const struct diagram *diagram, const struct trace_item *item)
{
    struct span text = trace_text(diagram->trace, item->text);
    if (diagram_is_direction(diagram->trace, item, NULL, NULL) ||
        (diagram->story.told && !diagram_take(&text, diagram->story.failed ? TRACE_MISSED : TRACE_PRINTED)))
        return false;
    return !diagram_hides(diagram, span_string(diagram_is_narration(diagram->trace, item) ? "script" : "faults"));
}

bool diagram_is_remark(const struct diagram *diagram, const struct diagram_row *row)
{
    const struct trace_item *item = &diagram->trace->items[row->item];
    return diagram->story.told && (diagram_is_mark(item, WORLD_MARK_VIOLATION) ||
                                   (diagram_is_mark(item, WORLD_MARK_NOTE) && row->line == TRACE_NONE));
}

static bool mark_shows(const struct diagram *diagram, const struct trace_item *item)
{
    switch (item->mark) {
    case WORLD_MARK_CLIENT:
        return client_shows(diagram, item);
    case WORLD_MARK_LOST: /* the arrow has a cross, */
    case WORLD_MARK_UP:   /* and START says more */
        return false;
    case WORLD_MARK_NOTE:
        return note_shows(diagram, item);
    case WORLD_MARK_FAULT_END:
        return !diagram->story.told && !diagram_hides(diagram, span_string("faults"));
    case WORLD_MARK_FAULT:
    case WORLD_MARK_PAUSED:
    case WORLD_MARK_RUNS:
        return !diagram_hides(diagram, span_string("faults"));
    case WORLD_MARK_CUT:
    case WORLD_MARK_HEALED:
        return !diagram_hides(diagram, span_string("cuts"));
    case WORLD_MARK_DOWN:
    case WORLD_MARK_VIOLATION:
        break;
    }
    return true;
}

static bool step_acts(const struct diagram *diagram, uint32_t i)
{
    const struct trace_item *item = &diagram->trace->items[i];
    for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++)
        if (diagram_shows_sending(diagram, d))
            return true;
    return item->kind == TRACE_MARK || diagram->story.held_until[i] != 0 || diagram_has_news(diagram, i);
}

static bool item_shows(const struct diagram *diagram, uint32_t i)
{
    const struct trace_item *item = &diagram->trace->items[i];
    if (!diagram->story.inside[i] ||
        (diagram_hides_line(diagram, item->line) && !diagram_is_mark(item, WORLD_MARK_VIOLATION)))
        return false;
    if (item->kind == TRACE_MARK)
        return mark_shows(diagram, item);
    return diagram_shows_reception(diagram, item) || step_acts(diagram, i);
}

/* The last row of a line. */
struct point {
    const struct trace_item *first; /* NULL: there is none */
    uint32_t row;
    uint64_t senders; /* a bit for each, modulo 64 */
    bool acted, stepped, answered;
};

/* In a story a request stands with what it causes, and an answer with its cause, or with its request where nothing is
 * drawn between them. */
static bool client_joins(const struct diagram *diagram, const struct trace_item *item, const struct point *point,
                         uint32_t rows)
{
    const struct trace *trace = diagram->trace;
    if (!diagram->story.told || !diagram_is_mark(item, WORLD_MARK_CLIENT) || diagram_client(trace, item).asks ||
        point->answered)
        return false;
    if (point->stepped)
        return item->at_ns - point->first->at_ns <= DIAGRAM_STORY_INSTANT_NS;
    return point->row + 1 == rows &&
           diagram_request_of(trace, (uint32_t)(item - trace->items)) == (uint32_t)(point->first - trace->items);
}

/* What a member does at one instant is one point. A reception begins another where it would seem to have caused what
 * was done before it, or would lie on another arrow. */
static bool joins(const struct diagram *diagram, const struct trace_item *item, const struct point *point,
                  uint32_t rows)
{
    bool told = diagram->story.told;
    if (point->first == NULL)
        return false;
    if (item->kind == TRACE_MARK)
        return client_joins(diagram, item, point, rows) ||
               (told && item->mark == WORLD_MARK_FAULT && point->first->at_ns == item->at_ns &&
                diagram_is_mark(point->first, WORLD_MARK_FAULT) && point->first->text == item->text);
    if ((point->first->kind != TRACE_STEP && !(told && point->first->mark == WORLD_MARK_CLIENT)) ||
        item->at_ns - point->first->at_ns > (told ? DIAGRAM_STORY_INSTANT_NS : 0))
        return false;
    if (!diagram_shows_reception(diagram, item))
        return true;
    if (diagram_has_clocks(diagram))
        return false;
    uint32_t cause = item->arrow == TRACE_NONE ? TRACE_NONE : diagram->trace->arrows[item->arrow].send_item;
    if (cause != TRACE_NONE && diagram->row_of[cause] >= point->row)
        return false;
    if (told && point->first->kind == TRACE_STEP && point->first->at_ns == item->at_ns)
        return true; /* a node takes in all that has come before anything leaves */
    return !point->acted && (point->senders >> item->from % 64 & 1) == 0;
}

/* Gives each visible item a row's number, counted over the whole trace. Returns how many there are. */
static uint32_t number_rows(struct diagram *diagram, struct point *points)
{
    const struct trace *trace = diagram->trace;
    uint32_t count = 0;
    memset(points, 0, (trace->line_count + 1) * sizeof *points);
    for (uint32_t i = 0; i < trace->item_count; i++) {
        const struct trace_item *item = &trace->items[i];
        diagram->row_of[i] = TRACE_NONE;
        if (diagram_breaks_off(diagram, i))
            memset(points, 0, (trace->line_count + 1) * sizeof *points);
        if (!item_shows(diagram, i))
            continue;
        struct point *point = &points[item->line == TRACE_NONE ? trace->line_count : item->line];
        if (!joins(diagram, item, point, count))
            *point = (struct point){.first = item, .row = count++};
        point->senders |= (uint64_t)1 << item->from % 64;
        point->acted |= step_acts(diagram, i);
        point->stepped |= item->kind == TRACE_STEP;
        point->answered |= diagram_is_mark(item, WORLD_MARK_CLIENT) && !diagram_client(trace, item).asks;
        diagram->row_of[i] = point->row;
    }
    return count;
}

/* The rows [first, end) of `total`. */
struct window {
    uint32_t first, end, total;
    bool violated; /* the last one is the point */
};

/* The rows that are asked for, however many. */
static struct window find_window(struct diagram *diagram, struct point *points)
{
    const struct trace *trace = diagram->trace;
    const struct diagram_options *options = diagram->options;
    uint32_t total = number_rows(diagram, points), violation = trace_first_violation(trace);
    if (!options->window) {
        bool violated = violation != TRACE_NONE;
        return (struct window){0, violated ? diagram->row_of[violation] + 1 : total, total,
                               violated || diagram->story.failed};
    }
    uint32_t begun = total, ended = 0;
    for (uint32_t i = 0; i < trace->item_count; i++) {
        int64_t at_ns = trace->items[i].at_ns;
        uint32_t row = diagram->row_of[i];
        if (row == TRACE_NONE || at_ns < options->from_ns || at_ns > options->to_ns)
            continue;
        begun = row < begun ? row : begun;
        ended = row + 1 > ended ? row + 1 : ended;
    }
    return (struct window){begun, ended > begun ? ended : begun, total, false};
}

/* Makes the rows that are kept, at most `most`: those up to a violation, else the first. `places` is room for one
 * number a row. */
static void make_rows(struct diagram *diagram, struct window window, const bool *kept, uint32_t most, uint32_t *places)
{
    if (window.violated) {
        window.first = window.end;
        for (uint32_t count = 0; window.first > 0 && count < most;)
            count += kept[--window.first];
    }
    while (window.first < window.end && !kept[window.first])
        window.first++;
    uint32_t end = window.first;
    for (uint32_t row = 0; row < window.total; row++) {
        places[row] = TRACE_NONE;
        if (row < window.first || row >= window.end || !kept[row] || diagram->row_count == most)
            continue;
        places[row] = diagram->row_count++;
        diagram->rows[places[row]] = (struct diagram_row){.item = TRACE_NONE, .folded = row - end};
        end = row + 1;
    }
    diagram->rows_before = window.first;
    diagram->rows_after = window.total - end;
    bool skipped = false;
    for (uint32_t i = 0; i < diagram->trace->item_count; i++) {
        skipped |= diagram_breaks_off(diagram, i);
        diagram->row_of[i] = diagram->row_of[i] == TRACE_NONE ? TRACE_NONE : places[diagram->row_of[i]];
        if (diagram->row_of[i] == TRACE_NONE)
            continue;
        struct diagram_row *row = &diagram->rows[diagram->row_of[i]];
        row->item = row->item == TRACE_NONE ? i : row->item;
        row->item_last = i;
        row->line = diagram->trace->items[i].line;
        row->folded += skipped && row > diagram->rows;
        skipped = false;
    }
    for (uint32_t r = diagram->row_count; r-- > 0 && diagram_is_remark(diagram, &diagram->rows[r]);)
        diagram->rows[r].folded = 0; /* the lines have ended above it */
}

/* Who names rows or times gets all that happened, if it fits. Else routine goes first, then what is far from the
 * point. */
static bool choose_rows(struct diagram *diagram, struct point *points)
{
    const struct diagram_options *options = diagram->options;
    struct heap *heap = diagram->trace->heap;
    uint32_t most = options->rows != 0 ? options->rows : options->window ? DIAGRAM_ROWS_MAX : DIAGRAM_ROWS_DEFAULT;
    most = most < DIAGRAM_ROWS_MAX ? most : DIAGRAM_ROWS_MAX;
    struct window window = find_window(diagram, points);
    if (!diagram->story.told && ((options->rows == 0 && !options->window) || window.end - window.first > most)) {
        diagram->routine = diagram_routine(diagram->trace);
        if (diagram->routine == NULL)
            return false;
        window = find_window(diagram, points);
    }
    bool *kept = diagram_fold(diagram, window.end, options->window ? window.end : most);
    uint32_t *places = heap_alloc(heap, (window.total + 1) * sizeof *places);
    bool room = kept != NULL && places != NULL;
    if (room)
        make_rows(diagram, window, kept, most, places);
    heap_free(heap, kept);
    heap_free(heap, places);
    return room;
}

/* Every line of a group that has a row in the picture gets a column, as far as there is room: a silent member is worth
 * seeing. But where whole groups have lines, only those nodes do that have something to do with them. */
static void choose_columns(struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    for (uint32_t i = 0; i < trace->line_count; i++) {
        bool wanted = false;
        for (uint32_t r = 0; r < diagram->row_count && !wanted; r++)
            wanted = diagram->rows[r].line != TRACE_NONE &&
                     trace->lines[diagram->rows[r].line].group == trace->lines[i].group &&
                     (!diagram->story.of_groups || trace->lines[i].name != TRACE_NONE || diagram->rows[r].line == i);
        wanted &= !diagram_hides_line(diagram, i);
        diagram->column_of[i] = TRACE_NONE;
        if (wanted && diagram->column_count < DIAGRAM_LINES_MAX) {
            diagram->column_of[i] = diagram->column_count;
            diagram->columns[diagram->column_count++] = i;
        } else if (wanted) {
            diagram->lines_left_out++;
        }
    }
}

bool diagram_select(struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    struct point *points = heap_alloc(trace->heap, (trace->line_count + 1) * sizeof *points);
    diagram->row_of = heap_alloc(trace->heap, (trace->item_count + 1) * sizeof *diagram->row_of);
    diagram->column_of = heap_alloc(trace->heap, (trace->line_count + 1) * sizeof *diagram->column_of);
    diagram->columns = heap_alloc(trace->heap, DIAGRAM_LINES_MAX * sizeof *diagram->columns);
    diagram->rows = heap_alloc(trace->heap, DIAGRAM_ROWS_MAX * sizeof *diagram->rows);
    bool room = points != NULL && diagram->row_of != NULL && diagram->column_of != NULL && diagram->columns != NULL &&
                diagram->rows != NULL && choose_rows(diagram, points);
    if (room)
        choose_columns(diagram);
    heap_free(trace->heap, points);
    return room;
}
