/* Lanes over an axis that is to scale (sketch_panel.h). A mark that would cover another goes below it. */
#include <math.h>

#include "lab/sketch/sketch_panel.h"

enum { AXIS_WIDTH = 600, TICKS_MAX = 10, ROW_HEIGHT = SKETCH_BOX_HEIGHT + 3, LANE_GAP = 6, LINKED_LANE_GAP = 30 };

struct mark {
    const struct sketch_item *item;
    double left, width;
    double right; /* of its words too, which stand behind a bar that is too short for them */
    uint32_t row; /* within its lane */
    double y;
};

struct timeline {
    const struct sketch_panel *panel;
    const struct sketch_item *lanes[SKETCH_NODES_MAX];
    struct mark marks[SKETCH_NODES_MAX];
    uint32_t lane_count, mark_count;
    const char *unit;
    double origin;
    uint32_t step, last; /* of the ticks */
    bool linked;
};

static void gather(struct timeline *timeline)
{
    uint32_t latest = 1;
    double names = 0, overhang = 0;
    SKETCH_EACH (item, timeline->panel) {
        if (item->kind == SKETCH_NOTE)
            timeline->unit = item->text;
        if (item->kind == SKETCH_LANE && timeline->lane_count < SKETCH_NODES_MAX) {
            timeline->lanes[timeline->lane_count++] = item;
            names = fmax(names, sketch_text_width(item->text));
        }
        if (item->kind == SKETCH_MARK && timeline->mark_count < SKETCH_NODES_MAX && item->a >= 1 &&
            item->a <= timeline->lane_count && item->b <= item->c && item->c <= SKETCH_NUMBER_MAX) {
            timeline->marks[timeline->mark_count++].item = item;
            latest = item->c > latest ? item->c : latest;
            overhang = fmax(overhang, item->b == item->c ? sketch_text_width(item->text) / 2 : 0);
            timeline->linked |= item->d != 0;
        }
    }
    timeline->origin = ceil(names + overhang) + 2 * SKETCH_PADDING;
    timeline->step = 1;
    for (uint32_t n = 0; (latest - 1) / timeline->step >= TICKS_MAX; n++) /* 1, 2, 5, 10, 20 and so on */
        timeline->step = n % 3 == 1 ? timeline->step / 2 * 5 : timeline->step * 2;
    timeline->last = (latest - 1) / timeline->step * timeline->step + timeline->step;
}

static double x_of(const struct timeline *timeline, uint32_t time)
{
    return timeline->origin + (double)time * AXIS_WIDTH / timeline->last;
}

static bool covers(const struct timeline *timeline, const struct mark *mark)
{
    for (const struct mark *other = timeline->marks; other < mark; other++)
        if (other->item->a == mark->item->a && other->row == mark->row && other->left < mark->right - 0.5 &&
            mark->left < other->right - 0.5)
            return true;
    return false;
}

static void place(const struct timeline *timeline, struct mark *mark)
{
    const struct sketch_item *item = mark->item;
    double words = item->text[0] != '\0' ? sketch_text_width(item->text) + SKETCH_PADDING : 0;
    bool instant = item->b == item->c;
    mark->width = instant ? words + 3 : x_of(timeline, item->c) - x_of(timeline, item->b);
    mark->left = x_of(timeline, item->b) - (instant ? mark->width / 2 : 0);
    mark->right = mark->left + mark->width + (words > mark->width ? words : 0);
    while (covers(timeline, mark))
        mark->row++;
}

/* Names them, gives their marks a height, and returns where they end. */
static double draw_lanes(struct timeline *timeline)
{
    double top = 0;
    for (uint32_t lane = 1; lane <= timeline->lane_count; lane++) {
        uint32_t rows = 1;
        top += lane == 1 ? 0 : timeline->linked ? LINKED_LANE_GAP : LANE_GAP;
        for (struct mark *mark = timeline->marks; mark < timeline->marks + timeline->mark_count; mark++)
            if (mark->item->a == lane) {
                mark->y = top + (mark->row + 0.5) * ROW_HEIGHT;
                rows = mark->row >= rows ? mark->row + 1 : rows;
            }
        sketch_text(timeline->panel, (struct sketch_point){0, top + ROW_HEIGHT / 2.0}, "said",
                    timeline->lanes[lane - 1]->text);
        top += rows * ROW_HEIGHT;
    }
    return top + LANE_GAP;
}

/* Returns its right edge. */
static double draw_axis(const struct timeline *timeline, double y)
{
    char number[16] = "";
    for (uint32_t time = 0; time <= timeline->last; time += timeline->step) {
        double x = x_of(timeline, time);
        snprintf(number, sizeof number, "%u", time);
        sketch_line(timeline->panel, (struct sketch_point){x, 0}, (struct sketch_point){x, y}, "rule");
        sketch_centred(timeline->panel, (struct sketch_point){x, y + 10}, "dim", number);
    }
    double end = timeline->origin + AXIS_WIDTH, unit = end + sketch_text_width(number) / 2 + SKETCH_PADDING;
    sketch_line(timeline->panel, (struct sketch_point){timeline->origin, y}, (struct sketch_point){end, y}, "line");
    sketch_text(timeline->panel, (struct sketch_point){unit, y + 10}, "dim", timeline->unit);
    return unit + sketch_text_width(timeline->unit);
}

/* Where a line meets the mark: at its time. */
static struct sketch_point anchor_of(const struct timeline *timeline, const struct mark *mark, double down)
{
    return (struct sketch_point){x_of(timeline, mark->item->b), mark->y + down * SKETCH_BOX_HEIGHT / 2};
}

static void draw_mark(const struct timeline *timeline, const struct mark *mark)
{
    const struct sketch_item *item = mark->item;
    bool behind = mark->right > mark->left + mark->width;
    sketch_box(timeline->panel, (struct sketch_point){mark->left + mark->width / 2, mark->y},
               (struct sketch_size){fmax(mark->width, 1), SKETCH_BOX_HEIGHT},
               item->tone >= SKETCH_BLUE ? item->tone : SKETCH_BLUE, behind ? "" : item->text);
    if (behind)
        sketch_text(timeline->panel, (struct sketch_point){mark->left + mark->width + 5, mark->y}, "words", item->text);
}

struct sketch_size sketch_draw_timeline(const struct sketch_panel *panel)
{
    struct timeline timeline = {.panel = panel, .unit = ""};
    gather(&timeline);
    struct mark *end = timeline.marks + timeline.mark_count;
    for (struct mark *mark = timeline.marks; mark < end; mark++)
        place(&timeline, mark);
    double bottom = draw_lanes(&timeline), width = draw_axis(&timeline, bottom);
    for (const struct mark *mark = timeline.marks; mark < end; mark++)
        if (mark->item->d >= 1 && mark->item->d <= timeline.mark_count)
            sketch_line(panel, anchor_of(&timeline, &timeline.marks[mark->item->d - 1], 1),
                        anchor_of(&timeline, mark, -1), mark->item->tone == SKETCH_RED ? "bad" : "line");
    for (const struct mark *mark = timeline.marks; mark < end; mark++) {
        draw_mark(&timeline, mark);
        width = fmax(width, mark->right);
    }
    return (struct sketch_size){width, bottom + 20};
}
