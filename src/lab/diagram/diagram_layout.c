/* Where everything stands in a diagram. Distances in pixels. */
#include <math.h>

#include "base/time.h"
#include "lab/diagram/diagram_internal.h"

enum { LEFT = 84, STORY_LEFT = 78, SPACING_MIN = 96, CAPTION_ROOM = 34, WIDTH_MIN = 300, DETAILED_WIDTH_MIN = 480 };
enum { CAPTION_WIDTH = 26, NARROW_CAPTION_WIDTH = 21, NARROW_FROM_COLUMNS = 5 }; /* in characters */
enum {
    LEVEL_HEIGHT = 8,
    ROW_HEIGHT = 13,
    FLIGHT_HEIGHT = 18,
    FLIGHT_HEIGHT_A_COLUMN = 5,
    FOLD_HEIGHT = 18,
    BAR_ROOM = 16
};
enum { WIDENING_MAX = 160 };
enum { CROSSING_COST = 60 }; /* a part ends so much further from its best height, to spare an arrow */

/* ---- across ---- */

bool diagram_is_across(const struct diagram *diagram, const struct diagram_row *row)
{
    const struct trace_item *item = &diagram->trace->items[row->item];
    return item->kind == TRACE_MARK && (item->mark == WORLD_MARK_VIOLATION || !diagram_has_column(diagram, row->line));
}

/* Each column is as wide as its captions. Measuring them in their order also gives messages their numbers. */
void diagram_layout_columns(struct diagram *diagram)
{
    size_t widest[DIAGRAM_LINES_MAX] = {0};
    diagram->caption_width = diagram->column_count >= NARROW_FROM_COLUMNS ? NARROW_CAPTION_WIDTH : CAPTION_WIDTH;
    for (uint32_t r = 0; r < diagram->row_count; r++) {
        const struct diagram_row *row = &diagram->rows[r];
        if (!diagram_has_column(diagram, row->line) || diagram_is_across(diagram, row))
            continue;
        size_t width = diagram_caption(diagram, r, 0, NULL).widest, *column = &widest[diagram->column_of[row->line]];
        *column = width > *column ? width : *column;
    }
    double x = diagram->xs[0] = diagram->story.told ? STORY_LEFT : LEFT;
    for (uint32_t c = 0; c < diagram->column_count; c++) {
        bool last = c + 1 == diagram->column_count;
        double words = DIAGRAM_CHARACTER_WIDTH * (double)widest[c];
        diagram->xs[c] = x;
        x += last ? fmax(SPACING_MIN / 2.0, words + CAPTION_ROOM / 2.0) : fmax(SPACING_MIN, words + CAPTION_ROOM);
    }
    diagram->width = fmax(diagram->story.told ? WIDTH_MIN : DETAILED_WIDTH_MIN, x);
}

void diagram_layout_widen(struct diagram *diagram, double width)
{
    if (!diagram->story.told || diagram->column_count < 2 || diagram->width >= width)
        return;
    double more = fmin(WIDENING_MAX, floor((width - diagram->width) / (diagram->column_count - 1)));
    for (uint32_t c = 1; c < diagram->column_count; c++)
        diagram->xs[c] += more * c;
    diagram->width += more * (diagram->column_count - 1);
}

double diagram_x(const struct diagram *diagram, uint32_t line)
{
    return diagram->xs[diagram->column_of[line]];
}

/* ---- down ---- */

/* A longer pause leaves more room, a little. */
static double pause_height(int64_t pause_ns)
{
    return pause_ns >= 100 * NS_PER_MS ? 10 : pause_ns >= 10 * NS_PER_MS ? 5 : 0;
}

/* The row that sent what an item of this row receives; NULL: none. */
static const struct diagram_row *cause_of(const struct diagram *diagram, uint32_t row, uint32_t item)
{
    uint32_t arrow = diagram->row_of[item] == row ? diagram->trace->items[item].arrow : TRACE_NONE;
    uint32_t cause = arrow == TRACE_NONE ? TRACE_NONE : diagram->row_of[diagram->trace->arrows[arrow].send_item];
    return cause < row && diagram_shows_arrow(diagram, arrow) ? &diagram->rows[cause] : NULL;
}

static uint32_t larger(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* Within an instant a step stands as high as its own line and its causes allow, so the receptions of a multicast stand
 * side by side. A mark stands no higher than what came before it, and one that runs across has a level to itself.
 * Returns the number of levels. */
static uint32_t find_levels(struct diagram *diagram)
{
    uint32_t next[DIAGRAM_LINES_MAX + 1] = {0}; /* the first free level of each column, and of those without one */
    uint32_t least = 0, count = 0;
    int64_t began_ns = 0;
    for (uint32_t r = 0; r < diagram->row_count; r++) {
        struct diagram_row *row = &diagram->rows[r];
        const struct trace_item *item = &diagram->trace->items[row->item];
        uint32_t column = diagram_has_column(diagram, row->line) ? diagram->column_of[row->line] : DIAGRAM_LINES_MAX;
        bool alone = diagram_is_across(diagram, row);
        if (alone || row->folded > 0 || item->at_ns - began_ns > diagram_instant_ns(diagram)) {
            least = count;
            began_ns = item->at_ns;
        }
        row->fresh = least == count;
        row->level = larger(larger(least, next[column]), item->kind == TRACE_MARK && count > 0 ? count - 1 : 0);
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

static bool ends_in_the_open(const struct diagram *diagram, uint32_t arrow)
{
    return diagram->trace->arrows[arrow].receive_item == TRACE_NONE && diagram_shows_arrow(diagram, arrow) &&
           (diagram->story.arrows[arrow] & ARROW_UNSENT) == 0;
}

double diagram_lost_drop(const struct diagram *diagram, uint32_t arrow)
{
    const struct trace_arrow *arrows = diagram->trace->arrows;
    uint32_t row = diagram->row_of[arrows[arrow].send_item];
    double drop = DIAGRAM_LOST_DROP;
    for (uint32_t a = arrow; a-- > 0 && arrows[a].send_item >= diagram->rows[row].item;)
        if (diagram->row_of[arrows[a].send_item] == row && arrows[a].to_line == arrows[arrow].to_line &&
            ends_in_the_open(diagram, a))
            drop += DIAGRAM_LOST_STEP;
    return drop;
}

/* How far down each column is taken, and all of them. */
struct taken {
    double columns[DIAGRAM_LINES_MAX], level, all;
};

static void take_all(struct taken *taken, double y)
{
    for (uint32_t c = 0; c < DIAGRAM_LINES_MAX; c++)
        taken->columns[c] = y;
    taken->level = taken->all = y;
}

/* The cross of a lost message lies beside its receiver's line, where captions are too. */
static void take_crosses(const struct diagram *diagram, uint32_t row, struct taken *taken)
{
    const struct trace *trace = diagram->trace;
    for (uint32_t i = diagram->rows[row].item; i <= diagram->rows[row].item_last; i++) {
        const struct trace_item *item = &trace->items[i];
        for (uint32_t d = item->deed_first; diagram->row_of[i] == row && d < item->deed_first + item->deed_count; d++)
            for (uint32_t t = 0; t < trace->deeds[d].target_count; t++) {
                uint32_t a = trace->deeds[d].arrow_first + t, column = diagram->column_of[trace->arrows[a].to_line];
                if (!ends_in_the_open(diagram, a) || column == TRACE_NONE)
                    continue;
                double y = diagram->rows[row].y + diagram_lost_drop(diagram, a);
                column -= column > 0 && trace->arrows[a].to_line > trace->arrows[a].from_line;
                taken->columns[column] = fmax(taken->columns[column], y + 2);
                taken->all = fmax(taken->all, y + 2);
            }
    }
}

/* The highest place at which a row has room for its caption, and its arrows have a slope. */
static double place_row(struct diagram *diagram, uint32_t r, const struct taken *taken)
{
    const struct diagram_row *row = &diagram->rows[r];
    const struct trace_item *item = &diagram->trace->items[row->item];
    double height = fmax(ROW_HEIGHT, diagram_caption(diagram, r, 0, NULL).y + 6);
    double y = taken->level + LEVEL_HEIGHT;
    if (r > 0)
        y += pause_height(item->at_ns - diagram->trace->items[row[-1].item].at_ns);
    if (diagram_is_across(diagram, row))
        return fmax(y, taken->all + height + (item->mark == WORLD_MARK_VIOLATION ? BAR_ROOM : 4));
    if (!diagram_has_column(diagram, row->line))
        return y;
    y = fmax(y, taken->columns[diagram->column_of[row->line]] + height + diagram->stretch / 2);
    for (uint32_t i = row->item; i <= row->item_last; i++) {
        const struct diagram_row *cause = cause_of(diagram, r, i);
        if (cause == NULL || !diagram_has_column(diagram, cause->line))
            continue;
        double columns = fabs((double)diagram->column_of[cause->line] - diagram->column_of[row->line]);
        y = fmax(y, cause->y + diagram->stretch + FLIGHT_HEIGHT + FLIGHT_HEIGHT_A_COLUMN * columns);
    }
    return y;
}

static void place_level(struct diagram *diagram, const struct diagram_part *part, uint32_t level, struct taken *taken)
{
    double y = taken->level;
    for (uint32_t r = part->first; r < part->end; r++) {
        if (diagram->rows[r].level != level)
            continue;
        if (diagram->rows[r].folded > 0) {
            diagram->rows[r].fold_y = taken->all + FOLD_HEIGHT;
            take_all(taken, taken->all + FOLD_HEIGHT + 10);
        }
        y = fmax(y, place_row(diagram, r, taken));
    }
    taken->level = y;
    taken->all = fmax(taken->all, y);
    for (uint32_t r = part->first; r < part->end; r++) {
        struct diagram_row *row = &diagram->rows[r];
        if (row->level != level)
            continue;
        row->y = y;
        if (diagram_is_across(diagram, row))
            take_all(taken, y);
        else if (diagram_has_column(diagram, row->line))
            taken->columns[diagram->column_of[row->line]] = fmax(y, taken->columns[diagram->column_of[row->line]]);
        take_crosses(diagram, r, taken);
    }
}

/* The parts lie one below the other; they are moved when they are drawn. */
static void place_parts(struct diagram *diagram, uint32_t levels)
{
    struct taken taken;
    double top = 0;
    for (struct diagram_part *part = diagram->parts; part < diagram->parts + diagram->part_count; part++) {
        uint32_t first = part->first < diagram->row_count ? diagram->rows[part->first].level : levels;
        uint32_t end = part->end < diagram->row_count ? diagram->rows[part->end].level : levels;
        part->top = top;
        take_all(&taken, top + 4);
        for (uint32_t level = first; level < end; level++)
            place_level(diagram, part, level, &taken);
        top = part->bottom = taken.all + BAR_ROOM;
    }
}

/* Arrows that would be cut in two by a part that begins with this row. */
static uint32_t count_crossings(const struct diagram *diagram, uint32_t row)
{
    uint32_t count = 0;
    for (uint32_t r = row; r < diagram->row_count; r++)
        for (uint32_t i = diagram->rows[r].item; i <= diagram->rows[r].item_last; i++) {
            const struct diagram_row *cause = cause_of(diagram, r, i);
            count += cause != NULL && cause < &diagram->rows[row];
        }
    return count;
}

/* The best row behind `first` to begin a part with, near that height; 0: there is none. */
static uint32_t find_break(const struct diagram *diagram, uint32_t first, double y)
{
    uint32_t best = 0;
    double least = INFINITY;
    for (uint32_t r = first + 1; r < diagram->row_count; r++) {
        double cost = fabs(diagram->rows[r - 1].y - y);
        if (!diagram->rows[r].fresh || cost >= least)
            continue;
        cost += CROSSING_COST * fmin(3, count_crossings(diagram, r));
        best = cost < least ? r : best;
        least = fmin(least, cost);
    }
    return best;
}

void diagram_layout_rows(struct diagram *diagram, uint32_t parts)
{
    uint32_t levels = find_levels(diagram);
    diagram->parts[0] = (struct diagram_part){.end = diagram->row_count};
    diagram->part_count = 1;
    place_parts(diagram, levels);
    for (double height = diagram->parts[0].bottom; diagram->part_count < parts;) {
        struct diagram_part *last = &diagram->parts[diagram->part_count - 1];
        uint32_t row = find_break(diagram, last->first, height * diagram->part_count / parts);
        if (row == 0)
            break;
        last->end = row;
        diagram->parts[diagram->part_count++] = (struct diagram_part){.first = row, .end = diagram->row_count};
    }
    if (diagram->part_count > 1)
        place_parts(diagram, levels);
}

double diagram_y(const struct diagram *diagram, uint32_t item)
{
    const struct diagram_part *part = &diagram->part;
    if (item == TRACE_NONE || diagram->row_count == 0)
        return part->bottom;
    uint32_t low = 0, high = diagram->row_count, row = diagram->row_of[item];
    if (row != TRACE_NONE)
        return row < part->first ? part->top : row >= part->end ? part->bottom : diagram->rows[row].y;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (diagram->rows[middle].item < item)
            low = middle + 1;
        else
            high = middle;
    }
    if (low <= part->first || low >= part->end)
        return low <= part->first ? part->top : part->bottom;
    if (diagram->rows[low].folded > 0)
        return diagram->rows[low].fold_y;
    if (diagram_is_mark(&diagram->trace->items[item], WORLD_MARK_UP)) /* the member's first step has the row */
        for (uint32_t r = low; r < part->end; r++)
            if (diagram->rows[r].line == diagram->trace->items[item].line)
                return diagram->rows[r].y;
    return (diagram->rows[low - 1].y + diagram->rows[low].y) / 2;
}
