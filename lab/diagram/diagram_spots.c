/* Where the captions of a story stand, so that few arrows run through words.
 *
 * The layout leaves room for each caption above its dot, on one side, or outside the outer lines. From there a caption
 * between two lines moves to the best spot around its dot that is free, on either side. Then the arrows bend around the
 * captions, and both steps are repeated. An arrow that still meets words passes faintly behind them. */
#include <math.h>

#include "trace/diagram/diagram_internal.h"

enum { ROUNDS = 3, ASCENT = 12, DESCENT = 3, ABOVE_DOT = 5 };
enum { DROP_STEP = 3, RISE_MAX = 9, OFFSET_STEP = 12, OFFSET_STEPS = 3 };
enum { APART_ACROSS = 12, APART_DOWN = 4, FROM_LINE_ON_RIGHT = 22, TIP_SIZE = 6 };
/* What is wrong with a spot, in pixels of distance from the usual one. */
enum { COST_OF_LEFT = 12, COST_OF_FURTHER_ARROW = 15, COST_OF_DOUBT = 80, COST_OF_CROSSING = 100, COST_OF_TIP = 200 };

struct box {
    double left, right, top, bottom;
};

double diagram_baseline(const struct diagram_row *row)
{
    return row->y - ABOVE_DOT + row->spot.drop - DIAGRAM_TEXT_HEIGHT * ((double)row->shape.lines - 1);
}

static struct box box_of_line(const struct diagram *diagram, const struct diagram_row *row, uint32_t line)
{
    bool across = diagram_is_across(diagram, row);
    double x = (across ? diagram->xs[0] : diagram_x(diagram, row->line)) + row->spot.offset;
    double y = diagram_baseline(row) + DIAGRAM_TEXT_HEIGHT * line;
    double width = DIAGRAM_CHARACTER_WIDTH *
                   row->shape.lengths[line < DIAGRAM_SHAPE_LINES ? line : DIAGRAM_SHAPE_LINES - 1];
    x -= !across && row->spot.offset < 0 ? width : 0;
    return (struct box){x, x + width, y - ASCENT, y + DESCENT};
}

/* The caption has at least one line. */
static struct box box_of(const struct diagram *diagram, const struct diagram_row *row)
{
    struct box all = box_of_line(diagram, row, 0);
    for (uint32_t line = 1; line < row->shape.lines; line++) {
        struct box box = box_of_line(diagram, row, line);
        all = (struct box){fmin(all.left, box.left), fmax(all.right, box.right), all.top, box.bottom};
    }
    return all;
}

/* From a height to the nearest one of the box. */
static double distance(struct box box, double y)
{
    return fmax(0, fmax(box.top - y, y - box.bottom));
}

static bool runs_through(const struct diagram_curve *curve, struct box box)
{
    if ((curve->y1 > box.bottom && curve->y2 > box.bottom) ||
        (curve->y1 < box.top && curve->y2 < box.top && curve->control < box.top))
        return false;
    double left = fmax(box.left - 1, fmin(curve->x1, curve->x2));
    double right = fmin(box.right + 1, fmax(curve->x1, curve->x2));
    if (left >= right)
        return false;
    double a = diagram_curve_y(curve, left), b = diagram_curve_y(curve, right);
    return fmin(a, b) < box.bottom && fmax(a, b) > box.top;
}

uint32_t diagram_count_crossed(const struct diagram *diagram, const struct diagram_curve *curve)
{
    uint32_t count = 0;
    for (uint32_t r = diagram->part.first; r < diagram->part.end; r++)
        for (uint32_t line = 0; line < diagram->rows[r].shape.lines; line++)
            count += runs_through(curve, box_of_line(diagram, &diagram->rows[r], line));
    return count;
}

/* ---- one caption ---- */

/* `moved` is the row `r` with its caption at another spot. */
static bool is_free(const struct diagram *diagram, uint32_t r, const struct diagram_row *moved)
{
    struct box box = box_of(diagram, moved);
    uint32_t column = diagram->column_of[moved->line];
    double offset = moved->spot.offset; /* it stays nearer to its own line than to the next */
    if (box.top < diagram->part.top || box.bottom > diagram->part.bottom ||
        box.left < diagram->xs[column - 1] + DIAGRAM_FAR_LINE - 1 + fmax(0, -offset - DIAGRAM_LEFT) ||
        box.right > diagram->xs[column + 1] - FROM_LINE_ON_RIGHT + 1 - fmax(0, offset - DIAGRAM_RIGHT))
        return false;
    for (uint32_t o = diagram->part.first; o < diagram->part.end; o++) {
        const struct diagram_row *other = &diagram->rows[o];
        if (other->folded > 0 && distance(box, other->fold_y) < ASCENT)
            return false;
        if (o == r || other->shape.lines == 0)
            continue;
        struct box taken = box_of(diagram, other);
        bool beside = taken.right + APART_ACROSS <= box.left || box.right + APART_ACROSS <= taken.left;
        if ((!beside || diagram_is_across(diagram, other)) && taken.top < box.bottom + APART_DOWN &&
            box.top < taken.bottom + APART_DOWN)
            return false;
    }
    return true;
}

/* Whether a reader could take it for the caption of another dot on its line. */
static bool is_in_doubt(const struct diagram *diagram, uint32_t r, const struct diagram_row *moved)
{
    struct box box = box_of(diagram, moved);
    for (uint32_t o = diagram->part.first; o < diagram->part.end; o++) {
        const struct diagram_row *other = &diagram->rows[o];
        /* Captions usually stand above their dots, so a dot below must be further away than one above. */
        double margin = other->y < moved->y ? 1 : ABOVE_DOT;
        if (o != r && other->line == moved->line && distance(box, other->y) < distance(box, moved->y) + margin)
            return true;
    }
    return false;
}

static double cost_of_arrows(const struct diagram *diagram, const struct diagram_row *row)
{
    double cost = 0;
    for (uint32_t line = 0; line < row->shape.lines; line++) {
        struct box box = box_of_line(diagram, row, line);
        uint32_t count = 0;
        for (const struct diagram_curve *at = diagram->curves; at < diagram->curves + diagram->curve_count; at++) {
            if (runs_through(at, box))
                cost += count++ == 0 ? COST_OF_CROSSING : COST_OF_FURTHER_ARROW;
            if (at->x2 > box.left - TIP_SIZE && at->x2 < box.right + TIP_SIZE && distance(box, at->y2) < TIP_SIZE)
                cost += COST_OF_TIP; /* it would hide the cross of a lost message */
        }
    }
    return cost;
}

static double cost_of_distance(struct diagram_spot spot)
{
    double aside = spot.offset < 0 ? COST_OF_LEFT - DIAGRAM_LEFT - spot.offset : spot.offset - DIAGRAM_RIGHT;
    return aside + fabs(spot.drop - DIAGRAM_LEVEL_DROP) * (spot.drop < 0 ? 2 : 0.5);
}

/* Takes the spot of `moved` if it costs less than `*least`. */
static void try_spot(struct diagram *diagram, uint32_t r, const struct diagram_row *moved, double *least)
{
    double cost = cost_of_distance(moved->spot);
    if (cost < *least)
        cost += cost_of_arrows(diagram, moved);
    if (cost < *least && is_in_doubt(diagram, r, moved))
        cost += COST_OF_DOUBT;
    if (cost < *least && (isinf(*least) || is_free(diagram, r, moved))) {
        *least = cost;
        diagram->rows[r].spot = moved->spot;
    }
}

static void move_caption(struct diagram *diagram, uint32_t r)
{
    struct diagram_row moved = diagram->rows[r];
    double least = INFINITY;
    try_spot(diagram, r, &moved, &least); /* where it is, it may stay */
    int lowest = DIAGRAM_TEXT_HEIGHT * (int)moved.shape.lines + 2 * ABOVE_DOT;
    for (int step = 0; step < 2 * OFFSET_STEPS; step++) {
        int further = step / 2 * OFFSET_STEP;
        moved.spot.offset = step % 2 == 0 ? DIAGRAM_RIGHT + further : -DIAGRAM_LEFT - further;
        for (int drop = -RISE_MAX; drop <= lowest; drop += DROP_STEP) {
            moved.spot.drop = drop;
            try_spot(diagram, r, &moved, &least);
        }
    }
}

static bool is_between_lines(const struct diagram *diagram, const struct diagram_row *row)
{
    return row->shape.lines > 0 && !diagram_is_across(diagram, row) && diagram->column_of[row->line] > 0 &&
           diagram->column_of[row->line] + 1 < diagram->column_count;
}

/* From the bottom up, since most captions move down. */
void diagram_find_spots(struct diagram *diagram)
{
    if (!diagram->story.told)
        return;
    for (int round = 0; round < ROUNDS; round++) {
        for (uint32_t r = diagram->part.end; r-- > diagram->part.first;)
            if (is_between_lines(diagram, &diagram->rows[r]))
                move_caption(diagram, r);
        diagram_bend_arrows(diagram);
    }
    for (struct diagram_row *row = diagram->rows + diagram->part.first; row < diagram->rows + diagram->part.end; row++)
        row->clear = !diagram_is_across(diagram, row) && cost_of_arrows(diagram, row) == 0;
}
