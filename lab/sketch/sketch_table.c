/* Tables and maps (sketch_panel.h). */
#include <math.h>

#include "lab/sketch/sketch_panel.h"

enum { BETWEEN = 3, ROW_HEIGHT = SKETCH_BOX_HEIGHT + BETWEEN, MAP_SIZE = 200 };

struct column {
    double left, width;
    bool boxed; /* then all its words are centred; else they begin at its left edge */
};

/* Returns the width of all. */
static double measure_columns(const struct sketch_panel *panel, struct column *columns)
{
    uint32_t at = 0;
    SKETCH_EACH (item, panel) {
        at = item->kind == SKETCH_ROW ? 0 : at;
        if (item->kind != SKETCH_CELL || at == SKETCH_COLUMNS_MAX)
            continue;
        struct column *column = &columns[at++];
        column->width = fmax(column->width, ceil(sketch_text_width(item->text)) + 2 * SKETCH_PADDING);
        column->boxed |= item->tone >= SKETCH_BLUE;
    }
    double width = 0;
    for (struct column *column = columns; column < columns + SKETCH_COLUMNS_MAX && column->width > 0; column++) {
        column->left = width;
        width += column->width + BETWEEN;
    }
    return width;
}

struct sketch_size sketch_draw_table(const struct sketch_panel *panel)
{
    struct column columns[SKETCH_COLUMNS_MAX] = {0};
    struct sketch_size size = {measure_columns(panel, columns), 0};
    uint32_t at = SKETCH_COLUMNS_MAX;
    SKETCH_EACH (item, panel) {
        if (item->kind == SKETCH_ROW) {
            at = 0;
            size.height += ROW_HEIGHT;
        }
        if (item->kind != SKETCH_CELL || at == SKETCH_COLUMNS_MAX)
            continue;
        const struct column *column = &columns[at++];
        const char *class = item->tone == SKETCH_BOLD ? "said" : "words";
        struct sketch_point middle = {column->left + column->width / 2, size.height - ROW_HEIGHT / 2.0};
        if (item->tone >= SKETCH_BLUE)
            sketch_box(panel, middle, (struct sketch_size){column->width, SKETCH_BOX_HEIGHT}, item->tone, item->text);
        else if (column->boxed)
            sketch_centred(panel, middle, class, item->text);
        else
            sketch_text(panel, (struct sketch_point){column->left + (at > 1 ? SKETCH_PADDING : 0), middle.y}, class,
                        item->text);
    }
    return size;
}

struct sketch_size sketch_draw_map(const struct sketch_panel *panel)
{
    const double scale = MAP_SIZE / 100.0;
    SKETCH_EACH (item, panel) {
        if (item->kind != SKETCH_AREA || item->a >= item->b || item->c >= item->d || item->b > 100 || item->d > 100)
            continue;
        struct sketch_point middle = {scale * (item->a + item->b) / 2, MAP_SIZE - scale * (item->c + item->d) / 2};
        struct sketch_size size = {scale * (item->b - item->a) - 2, scale * (item->d - item->c) - 2};
        sketch_box(panel, middle, size, item->tone >= SKETCH_BLUE ? item->tone : SKETCH_BLUE, item->text);
    }
    return (struct sketch_size){MAP_SIZE, MAP_SIZE};
}
