/* Where everything stands in a diagram. Distances in pixels. */
#include <math.h>
#include <string.h>

#include "base/time.h"
#include "trace/diagram/diagram_internal.h"

enum { LEFT = 84, SPACING_MIN = 96, STORY_SPACING_MIN = 68, CAPTION_ROOM = 34, MARGIN_ROOM = 14 };
enum { WIDTH_MIN = 240, DETAILED_WIDTH_MIN = 480 };
enum { MANY_COLUMNS = 5, TIMES_WIDTH = 56 };
enum {
    LEVEL_HEIGHT = 8,
    ROW_HEIGHT = 13,
    FLIGHT_HEIGHT = 18,
    FLIGHT_HEIGHT_A_COLUMN = 3,
    FOLD_HEIGHT = 18,
    BAR_ROOM = 16,
    REMARK_ROOM = 12
};
enum { WIDENING_STEP = 2, WIDENED_SPACING_MAX = 340 };
enum { FLAT_SPACING_MAX = 230, SPACING_A_STRETCH = 4 }; /* lines move further apart only if arrows have more slope */
enum { CROSSING_COST = 60 }; /* a part ends so much further from its best height, to spare an arrow */

#define NAME_CHARACTER_WIDTH 9.65

/* The row that sent what an item of this row receives; NULL: none. */
static const struct diagram_row *cause_of(const struct diagram *diagram, uint32_t row, uint32_t item)
{
    uint32_t arrow = diagram->row_of[item] == row ? diagram->trace->items[item].arrow : TRACE_NONE;
    uint32_t cause = arrow == TRACE_NONE ? TRACE_NONE : diagram->row_of[diagram->trace->arrows[arrow].send_item];
    return cause < row && diagram_shows_arrow(diagram, arrow) ? &diagram->rows[cause] : NULL;
}

/* ---- across ---- */

bool diagram_is_across(const struct diagram *diagram, const struct diagram_row *row)
{
    const struct trace_item *item = &diagram->trace->items[row->item];
    return item->kind == TRACE_MARK && (item->mark == WORLD_MARK_VIOLATION || !diagram_has_column(diagram, row->line));
}

double diagram_times_width(const struct diagram *diagram)
{
    return diagram->story.told && diagram_hides(diagram, span_string("times")) ? 0 : TIMES_WIDTH;
}

/* No arrow runs outside the outer lines, so in a story the captions of the first line stand on its left. */
static bool has_margin(const struct diagram *diagram)
{
    return diagram->story.told && diagram->column_count > 1;
}

/* An arrow that arrives from the side of a caption runs through it. Returns how many more of a column's captions have
 * such an arrow on the right than on the left. Captions take more room on the left, so no gain counts as a loss. */
static int gain_on_left(const struct diagram *diagram, uint32_t column)
{
    int gain = 0, captions = 0;
    for (uint32_t r = 0; r < diagram->row_count; r++) {
        const struct diagram_row *row = &diagram->rows[r];
        bool left = false, right = false;
        if (row->line != diagram->columns[column] || row->shape.lines == 0)
            continue;
        for (uint32_t i = row->item; i <= row->item_last; i++) {
            const struct diagram_row *cause = cause_of(diagram, r, i);
            left |= cause != NULL && cause->line < row->line;
            right |= cause != NULL && cause->line > row->line;
        }
        gain += right - left;
        captions++;
    }
    return gain == 0 && captions > 0 ? -1 : gain;
}

/* The first columns have the room for their captions on the left, and the others on the right. */
static uint32_t count_left_columns(const struct diagram *diagram)
{
    uint32_t count = has_margin(diagram);
    int gain = 0, most = 0;
    for (uint32_t c = 1; count > 0 && c + 1 < diagram->column_count; c++) {
        gain += gain_on_left(diagram, c);
        count = gain > most ? c + 1 : count;
        most = gain > most ? gain : most;
    }
    return count;
}

static struct diagram_spot first_spot(const struct diagram *diagram, uint32_t column)
{
    if (column < diagram->left_columns)
        return (struct diagram_spot){-DIAGRAM_LEFT, column == 0 ? DIAGRAM_LEVEL_DROP : 0};
    bool outside = diagram->story.told && column + 1 == diagram->column_count;
    return (struct diagram_spot){DIAGRAM_RIGHT, outside ? DIAGRAM_LEVEL_DROP : 0};
}

/* Words across the lines begin at the first one, or in the margin if they need its room. */
static void measure_across(struct diagram *diagram)
{
    for (uint32_t r = 0; r < diagram->row_count; r++) {
        struct diagram_row *row = &diagram->rows[r];
        if (!diagram_is_across(diagram, row))
            continue;
        row->spot = (struct diagram_spot){.offset = DIAGRAM_RIGHT};
        row->shape = diagram_caption(diagram, r, 0, NULL).shape;
        if (row->shape.lines > 1 && has_margin(diagram)) {
            bool violation = diagram_is_mark(&diagram->trace->items[row->item], WORLD_MARK_VIOLATION);
            row->spot.offset += (violation ? 0 : diagram_times_width(diagram)) - diagram->xs[0];
            row->shape = diagram_caption(diagram, r, 0, NULL).shape;
        }
    }
}

static double half_of_name(const struct diagram *diagram, uint32_t column)
{
    struct words name = {.length = 0};
    diagram_add_member(diagram, diagram->trace->lines[diagram->columns[column]].node, &name);
    return NAME_CHARACTER_WIDTH * (double)(diagram_characters(words_span(&name)) + 3) / 2;
}

/* From a line to the next, or to the edge. */
static double room_behind(const struct diagram *diagram, uint32_t column, const double *widths)
{
    double words = column < diagram->left_columns ? 0 : widths[column];
    if (column + 1 < diagram->left_columns && widths[column + 1] > 0)
        words = widths[column + 1] + DIAGRAM_LEFT + DIAGRAM_FAR_LINE - CAPTION_ROOM;
    if (column + 1 == diagram->column_count)
        return fmax(SPACING_MIN / 2.0, words + CAPTION_ROOM / 2.0);
    if (!diagram->story.told)
        return fmax(SPACING_MIN, words + CAPTION_ROOM);
    double names = half_of_name(diagram, column) + half_of_name(diagram, column + 1);
    return fmax(fmax(STORY_SPACING_MIN, names), words + CAPTION_ROOM);
}

/* Each column is as wide as its captions. Measuring them in their order also gives messages their numbers. */
void diagram_layout_columns(struct diagram *diagram, enum diagram_wrap wrap)
{
    static const size_t characters[DIAGRAM_WRAPS][2] = {
        [WRAP_USUAL] = {26, 21}, [WRAP_WIDE] = {42, 30}, [WRAP_NARROW] = {17, 13}}; /* for few columns, and for many */
    double words[DIAGRAM_LINES_MAX] = {0};
    diagram->caption_width = characters[wrap][diagram->column_count >= MANY_COLUMNS];
    diagram->caption_width *= wrap == WRAP_WIDE && diagram->column_count == 1 ? 2 : 1;
    for (uint32_t r = 0; r < diagram->row_count; r++) {
        struct diagram_row *row = &diagram->rows[r];
        if (!diagram_has_column(diagram, row->line) || diagram_is_across(diagram, row))
            continue;
        uint32_t column = diagram->column_of[row->line];
        struct diagram_pen pen = diagram_caption(diagram, r, 0, NULL);
        row->shape = pen.shape;
        words[column] = fmax(words[column], DIAGRAM_CHARACTER_WIDTH * (double)pen.widest);
    }
    diagram->left_columns = count_left_columns(diagram);
    for (struct diagram_row *row = diagram->rows; row < diagram->rows + diagram->row_count; row++)
        if (diagram_has_column(diagram, row->line))
            row->spot = first_spot(diagram, diagram->column_of[row->line]);
    double x = diagram->story.told ? diagram_times_width(diagram) + DIAGRAM_LEFT : LEFT;
    if (has_margin(diagram) && words[0] > 0)
        x += words[0] + MARGIN_ROOM;
    diagram->xs[0] = x;
    for (uint32_t c = 0; c < diagram->column_count; c++) {
        diagram->xs[c] = x;
        x += room_behind(diagram, c, words);
    }
    diagram->width = fmax(diagram->story.told ? WIDTH_MIN : DETAILED_WIDTH_MIN, x);
    measure_across(diagram);
}

/* From the line before, or from the edge, to this column's line. The column behind the last is the other edge. */
static double space_before(const struct diagram *diagram, uint32_t column)
{
    return (column < diagram->column_count ? diagram->xs[column] : diagram->width) -
           (column > 0 ? diagram->xs[column - 1] : 0);
}

void diagram_layout_align(struct diagram *runs, uint32_t count, double width_max)
{
    double xs[DIAGRAM_LINES_MAX + 1], x = 0;
    uint32_t columns = runs[0].column_count;
    for (uint32_t i = 0; i < count; i++)
        if (!has_margin(&runs[i]) || runs[i].column_count != columns)
            return;
    for (uint32_t c = 0; c <= columns; c++) {
        double space = 0;
        for (uint32_t i = 0; i < count; i++)
            space = fmax(space, space_before(&runs[i], c));
        xs[c] = x += space;
    }
    for (uint32_t i = 0; i < count && x <= width_max; i++) {
        memcpy(runs[i].xs, xs, columns * sizeof xs[0]);
        runs[i].width = x;
    }
}

/* The narrowest space between two lines grows first. A single line gets the room on its right, for remarks. */
void diagram_layout_widen(struct diagram *diagram, double more)
{
    double *xs = diagram->xs;
    double spacing_max = fmin(WIDENED_SPACING_MAX, FLAT_SPACING_MAX + SPACING_A_STRETCH * diagram->stretch);
    if (diagram->story.told && diagram->column_count == 1)
        diagram->width += fmax(0, fmin(more, WIDENED_SPACING_MAX));
    for (int steps = has_margin(diagram) ? (int)(more / WIDENING_STEP) : 0; steps > 0; steps--) {
        uint32_t narrowest = 1;
        for (uint32_t c = 2; c < diagram->column_count; c++)
            narrowest = xs[c] - xs[c - 1] < xs[narrowest] - xs[narrowest - 1] ? c : narrowest;
        if (xs[narrowest] - xs[narrowest - 1] >= spacing_max)
            break;
        for (uint32_t c = narrowest; c < diagram->column_count; c++)
            xs[c] += WIDENING_STEP;
        diagram->width += WIDENING_STEP;
    }
    measure_across(diagram);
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

static uint32_t larger(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* Whether the row has a client's request, or else an answer. */
static bool has_client(const struct diagram *diagram, uint32_t row, bool request)
{
    const struct trace *trace = diagram->trace;
    for (uint32_t i = diagram->rows[row].item; i <= diagram->rows[row].item_last; i++)
        if (diagram->row_of[i] == row && diagram_is_mark(&trace->items[i], WORLD_MARK_CLIENT) &&
            diagram_client(trace, &trace->items[i]).asks == request)
            return true;
    return false;
}

/* Within an instant a step stands as high as its own line and its causes allow, so the receptions of a multicast stand
 * side by side. A mark stands no higher than what came before it, and one that runs across has a level to itself.
 * In a story a request stands below the answers that came before it, since clients can tell that order.
 * Returns the number of levels. */
static uint32_t find_levels(struct diagram *diagram)
{
    uint32_t next[DIAGRAM_LINES_MAX + 1] = {0}; /* the first free level of each column, and of those without one */
    uint32_t least = 0, count = 0, answered = 0;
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
        if (diagram->story.told && has_client(diagram, r, true))
            row->level = larger(row->level, answered);
        answered = has_client(diagram, r, false) ? larger(answered, row->level + 1) : answered;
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
    double drop = DIAGRAM_LOST_DROP + diagram->stretch / 3;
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
                column += column + 1 < diagram->left_columns; /* whose captions are in the space behind that line */
                taken->columns[column] = fmax(taken->columns[column], y + 2);
                taken->all = fmax(taken->all, y + 2);
            }
    }
}

/* The highest place at which a row has room for its caption, and its arrows have a slope. */
static double place_row(const struct diagram *diagram, uint32_t r, const struct taken *taken)
{
    const struct diagram_row *row = &diagram->rows[r];
    const struct trace_item *item = &diagram->trace->items[row->item];
    double height = fmax(ROW_HEIGHT, DIAGRAM_TEXT_HEIGHT * row->shape.lines + 6);
    /* Where the sheet has room, each level has enough for its time at the edge. */
    double y = taken->level + (diagram->stretch > 0 && diagram->story.told ? ROW_HEIGHT : LEVEL_HEIGHT);
    if (r > 0)
        y += pause_height(item->at_ns - diagram->trace->items[row[-1].item].at_ns);
    if (diagram_is_across(diagram, row)) {
        bool after_dot = r > 0 && !diagram_is_across(diagram, row - 1);
        double room = diagram->story.told && after_dot ? REMARK_ROOM + diagram->stretch / 2 : 4;
        return fmax(y, taken->all + height + (item->mark == WORLD_MARK_VIOLATION ? fmax(room, BAR_ROOM) : room));
    }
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
            diagram->rows[r].fold_y = taken->all + FOLD_HEIGHT + 3;
            take_all(taken, diagram->rows[r].fold_y + 7);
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
        bool ends_with_dot = part->end > part->first && !diagram_is_across(diagram, &diagram->rows[part->end - 1]);
        top = part->bottom = taken.all + BAR_ROOM + (ends_with_dot ? diagram->stretch / 2 : 0);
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
