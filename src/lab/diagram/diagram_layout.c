/* Where everything stands in a diagram. Distances in pixels. */
#include <math.h>

#include "base/time.h"
#include "lab/diagram/diagram_internal.h"

enum { MARGIN_WIDTH = 250, COLUMNS_WIDTH = 1000, SPACING_MIN = 200, SPACING_MAX = 280, WIDTH_MIN = 640 };
enum { LEVEL_HEIGHT = 12, FLIGHT_HEIGHT = 30, FLIGHT_HEIGHT_A_COLUMN = 6, FOLD_HEIGHT = 26, BAR_ROOM = 14 };

/* ---- across ---- */

bool diagram_in_margin(const struct diagram *diagram, const struct diagram_row *row)
{
    const struct trace_item *item = &diagram->trace->items[row->item];
    return item->kind == TRACE_MARK && item->mark != WORLD_MARK_VIOLATION &&
           (item->mark == WORLD_MARK_CLIENT || !diagram_has_column(diagram, row->line));
}

void diagram_layout_columns(struct diagram *diagram)
{
    bool margin = false;
    for (uint32_t i = 0; i < diagram->row_count; i++)
        margin |= diagram_in_margin(diagram, &diagram->rows[i]);
    diagram->spacing = fmin(SPACING_MAX, fmax(SPACING_MIN, COLUMNS_WIDTH / fmax(1, diagram->column_count)));
    diagram->left = DIAGRAM_MARGIN_X + (margin ? MARGIN_WIDTH : 20);
    diagram->width = fmax(WIDTH_MIN, diagram->left + diagram->spacing * diagram->column_count);
}

double diagram_x(const struct diagram *diagram, uint32_t line)
{
    return diagram->left + diagram->spacing * diagram->column_of[line];
}

/* ---- down ---- */

/* A longer pause leaves more room, a little. */
static double pause_height(int64_t pause_ns)
{
    return pause_ns >= NS_PER_S          ? 20
           : pause_ns >= 100 * NS_PER_MS ? 14
           : pause_ns >= 10 * NS_PER_MS  ? 8
           : pause_ns >= NS_PER_MS       ? 3
                                         : 0;
}

/* The row that sent what an item of this row receives; NULL: none. */
static const struct diagram_row *cause_of(const struct diagram *diagram, uint32_t row, uint32_t item)
{
    uint32_t arrow = diagram->row_of[item] == row ? diagram->trace->items[item].arrow : TRACE_NONE;
    uint32_t cause = arrow == TRACE_NONE ? TRACE_NONE : diagram->row_of[diagram->trace->arrows[arrow].send_item];
    return cause < row ? &diagram->rows[cause] : NULL;
}

static uint32_t larger(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* Within an instant a step stands as high as its own line and its causes allow, so the receptions of a multicast stand
 * side by side. A note in the margin stands beside what came last; any other mark has a level to itself. Returns the
 * number of levels. */
static uint32_t find_levels(struct diagram *diagram)
{
    uint32_t next[DIAGRAM_LINES_MAX + 1] = {0}; /* the first free level of each column, and of the margin */
    uint32_t least = 0, count = 0;
    int64_t began_ns = 0;
    for (uint32_t r = 0; r < diagram->row_count; r++) {
        struct diagram_row *row = &diagram->rows[r];
        const struct trace_item *item = &diagram->trace->items[row->item];
        uint32_t column = diagram_has_column(diagram, row->line) ? diagram->column_of[row->line] : DIAGRAM_LINES_MAX;
        bool aside = diagram_is_mark(item, WORLD_MARK_NOTE), alone = item->kind == TRACE_MARK && !aside;
        if (alone || row->folded > 0 || item->at_ns - began_ns > DIAGRAM_INSTANT_NS) {
            least = count;
            began_ns = item->at_ns;
        }
        row->level = larger(larger(least, next[column]), aside && count > 0 ? count - 1 : 0);
        for (uint32_t i = row->item; i <= row->item_last; i++) {
            const struct diagram_row *cause = cause_of(diagram, r, i);
            row->level = larger(row->level, cause != NULL ? cause->level + 1 : 0);
        }
        next[column] = row->level + 1;
        count = larger(count, row->level + 1);
        least = alone ? count : least;
    }
    return count;
}

double diagram_lost_drop(const struct diagram *diagram, uint32_t arrow)
{
    const struct trace_arrow *arrows = diagram->trace->arrows;
    uint32_t row = diagram->row_of[arrows[arrow].send_item];
    double drop = DIAGRAM_LOST_DROP;
    for (uint32_t a = arrow; a-- > 0 && arrows[a].send_item >= diagram->rows[row].item;)
        if (diagram->row_of[arrows[a].send_item] == row && arrows[a].to_line == arrows[arrow].to_line &&
            arrows[a].receive_item == TRACE_NONE && diagram_shows_sending(diagram, arrows[a].deed))
            drop += DIAGRAM_LOST_STEP;
    return drop;
}

/* What the crosses of a row's lost messages take. */
static double room_below(const struct diagram *diagram, uint32_t row)
{
    const struct trace *trace = diagram->trace;
    double room = 0;
    for (uint32_t i = diagram->rows[row].item; i <= diagram->rows[row].item_last; i++) {
        const struct trace_item *item = &trace->items[i];
        for (uint32_t d = item->deed_first; diagram->row_of[i] == row && d < item->deed_first + item->deed_count; d++)
            for (uint32_t t = 0; diagram_shows_sending(diagram, d) && t < trace->deeds[d].target_count; t++)
                if (trace->arrows[trace->deeds[d].arrow_first + t].receive_item == TRACE_NONE)
                    room = fmax(room, diagram_lost_drop(diagram, trace->deeds[d].arrow_first + t));
    }
    return room;
}

/* The highest place below `y` at which a row has room for its caption, and its arrows have a slope. */
static double place_row(struct diagram *diagram, uint32_t r, double y)
{
    const struct diagram_row *row = &diagram->rows[r];
    const struct trace_item *item = &diagram->trace->items[row->item];
    if (r > 0)
        y += pause_height(item->at_ns - diagram->trace->items[row[-1].item].at_ns);
    y += fmax(LEVEL_HEIGHT, diagram_caption(diagram, r, 0, NULL) + 7);
    y += diagram_is_mark(item, WORLD_MARK_VIOLATION) ? BAR_ROOM : 0;
    for (uint32_t i = row->item; i <= row->item_last; i++) {
        const struct diagram_row *cause = cause_of(diagram, r, i);
        if (cause == NULL || !diagram_has_column(diagram, cause->line) || !diagram_has_column(diagram, row->line))
            continue;
        double columns = fabs(diagram_x(diagram, cause->line) - diagram_x(diagram, row->line)) / diagram->spacing;
        y = fmax(y, cause->y + FLIGHT_HEIGHT + FLIGHT_HEIGHT_A_COLUMN * columns);
    }
    return y;
}

void diagram_layout_rows(struct diagram *diagram)
{
    double taken = diagram->top + 8; /* down to here */
    for (uint32_t level = 0, count = find_levels(diagram); level < count; level++) {
        double y = taken, below = 0;
        for (uint32_t r = 0; r < diagram->row_count; r++) {
            if (diagram->rows[r].level != level)
                continue;
            if (diagram->rows[r].folded > 0) {
                diagram->rows[r].fold_y = taken + FOLD_HEIGHT;
                taken += 2 * FOLD_HEIGHT - LEVEL_HEIGHT;
            }
            y = fmax(y, place_row(diagram, r, taken));
            below = fmax(below, room_below(diagram, r));
        }
        for (uint32_t r = 0; r < diagram->row_count; r++)
            if (diagram->rows[r].level == level)
                diagram->rows[r].y = y;
        taken = y + below;
    }
    diagram->bottom = taken + 30;
}

double diagram_y(const struct diagram *diagram, uint32_t item)
{
    if (item == TRACE_NONE || diagram->row_count == 0)
        return diagram->bottom;
    if (diagram->row_of[item] != TRACE_NONE)
        return diagram->rows[diagram->row_of[item]].y;
    uint32_t low = 0, high = diagram->row_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (diagram->rows[middle].item < item)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == 0)
        return diagram->top;
    if (low < diagram->row_count && diagram->rows[low].folded > 0)
        return diagram->rows[low].fold_y;
    return low == diagram->row_count ? diagram->bottom : (diagram->rows[low - 1].y + diagram->rows[low].y) / 2;
}
