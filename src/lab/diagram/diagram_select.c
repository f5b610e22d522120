/* Which items a diagram shows, and which of them stand at one height. */
#include <string.h>

#include "lab/diagram/diagram_internal.h"

static bool hides(const struct diagram *diagram, struct span wanted)
{
    const char *list = diagram->options->hide;
    while (list != NULL && *list != '\0') {
        size_t length = strcspn(list, ",");
        if (span_equal(span_of(list, length), wanted))
            return true;
        list += length + (list[length] == ',');
    }
    return false;
}

bool diagram_shows_sending(const struct diagram *diagram, uint32_t deed)
{
    const struct trace_deed *at = &diagram->trace->deeds[deed];
    return at->kind == EFFECT_SEND && (diagram->routine == NULL || !diagram->routine[deed]) &&
           !hides(diagram, trace_text(diagram->trace, at->name));
}

bool diagram_shows_reception(const struct diagram *diagram, const struct trace_item *item)
{
    if (item->arrow != TRACE_NONE)
        return diagram_shows_sending(diagram, diagram->trace->arrows[item->arrow].deed);
    return item->event == EVENT_MESSAGE && !hides(diagram, trace_text(diagram->trace, item->name));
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

struct span diagram_client(const struct diagram *diagram, const struct trace_item *item, bool *asks, bool *hears)
{
    struct span text = trace_text(diagram->trace, item->text);
    static const char begin[] = "client ";
    *asks = *hears = false;
    if (text.size == 0)
        return text;
    if (text.size > sizeof begin && memcmp(text.data, begin, sizeof begin - 1) == 0)
        text = span_of(text.data + sizeof begin - 1, text.size - sizeof begin + 1);
    size_t number = 0;
    while (number < text.size && text.data[number] != ' ')
        number++;
    struct span rest = span_of(text.data + number, text.size - number);
    *asks = rest.size > 6 && memcmp(rest.data, " asks ", 6) == 0;
    *hears = rest.size > 7 && memcmp(rest.data, " hears ", 7) == 0;
    return text;
}

static bool deed_shows(const struct diagram *diagram, const struct trace_deed *deed)
{
    switch (deed->kind) {
    case EFFECT_SEND:
        return diagram_shows_sending(diagram, (uint32_t)(deed - diagram->trace->deeds));
    case EFFECT_NOTE:
        return !span_equal(trace_text(diagram->trace, deed->name), span_string("START"));
    case EFFECT_REPLY:
    case EFFECT_SUSPECT:
    case EFFECT_CHECKPOINT:
    case EFFECT_ADOPT:
        return true;
    case EFFECT_STORE:
    case EFFECT_ARM:
    case EFFECT_DELIVER:
    case EFFECT_VIEW:
    case EFFECT_AGAIN:
        break;
    }
    return false;
}

static bool mark_shows(const struct diagram *diagram, const struct trace_item *item)
{
    switch (item->mark) {
    case WORLD_MARK_CLIENT:
        return !hides(diagram, span_string("clients"));
    case WORLD_MARK_LOST: /* the arrow has a cross, */
    case WORLD_MARK_UP:   /* and START says more */
        return false;
    case WORLD_MARK_FAULT:
    case WORLD_MARK_FAULT_END:
    case WORLD_MARK_NOTE:
        return !hides(diagram, span_string(diagram_is_narration(diagram->trace, item) ? "script" : "faults"));
    case WORLD_MARK_DOWN:
    case WORLD_MARK_PAUSED:
    case WORLD_MARK_RUNS:
    case WORLD_MARK_CUT:
    case WORLD_MARK_HEALED:
    case WORLD_MARK_VIOLATION:
        break;
    }
    return true;
}

static bool step_acts(const struct diagram *diagram, const struct trace_item *item)
{
    const struct trace *trace = diagram->trace;
    for (uint32_t i = 0; i < item->deed_count; i++)
        if (deed_shows(diagram, &trace->deeds[item->deed_first + i]))
            return true;
    return item->event == EVENT_START && !span_equal(trace_text(trace, item->name), span_string("first"));
}

static bool item_shows(const struct diagram *diagram, const struct trace_item *item)
{
    if (item->kind == TRACE_MARK)
        return mark_shows(diagram, item);
    return diagram_shows_reception(diagram, item) || step_acts(diagram, item);
}

/* The last row of a line. */
struct point {
    const struct trace_item *first; /* NULL: there is none */
    uint32_t row;
    uint64_t senders; /* a bit for each, modulo 64 */
    bool acted;
};

/* What a member does at one instant is one point. A reception begins another where it would seem to have caused what
 * was done before it, or would lie on another arrow. */
static bool joins(const struct diagram *diagram, const struct trace_item *item, const struct point *point)
{
    if (point->first == NULL || item->kind != TRACE_STEP || point->first->kind != TRACE_STEP ||
        item->at_ns != point->first->at_ns)
        return false;
    if (item->event != EVENT_MESSAGE && item->arrow == TRACE_NONE)
        return true;
    return !diagram->options->vectors && !point->acted && (point->senders >> item->from % 64 & 1) == 0 &&
           (item->arrow == TRACE_NONE || diagram->row_of[diagram->trace->arrows[item->arrow].send_item] < point->row);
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
        if (!item_shows(diagram, item))
            continue;
        struct point *point = &points[item->line == TRACE_NONE ? trace->line_count : item->line];
        if (!joins(diagram, item, point))
            *point = (struct point){.first = item, .row = count++};
        point->senders |= (uint64_t)1 << item->from % 64;
        point->acted |= step_acts(diagram, item);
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
        return (struct window){0, violated ? diagram->row_of[violation] + 1 : total, total, violated};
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
    for (uint32_t i = 0; i < diagram->trace->item_count; i++) {
        diagram->row_of[i] = diagram->row_of[i] == TRACE_NONE ? TRACE_NONE : places[diagram->row_of[i]];
        if (diagram->row_of[i] == TRACE_NONE)
            continue;
        struct diagram_row *row = &diagram->rows[diagram->row_of[i]];
        row->item = row->item == TRACE_NONE ? i : row->item;
        row->item_last = i;
        row->line = diagram->trace->items[i].line;
        diagram->clients |= diagram_is_mark(&diagram->trace->items[i], WORLD_MARK_CLIENT);
    }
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
    if ((options->rows == 0 && !options->window) || window.end - window.first > most) {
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
 * seeing. */
static void choose_columns(struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    for (uint32_t i = 0; i < trace->line_count; i++) {
        bool wanted = false;
        for (uint32_t r = 0; r < diagram->row_count && !wanted; r++)
            wanted = diagram->rows[r].line != TRACE_NONE &&
                     trace->lines[diagram->rows[r].line].group == trace->lines[i].group;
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
