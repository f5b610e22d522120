/* The block diagram that a scenario draws beside its runs with `picture { layers = ... }`.
 *
 * Commas separate the layers, from the top down, and "|" separates the boxes of a layer, which share its width equally.
 * Words in parentheses stand without a box, and without the parentheses. */
#include <math.h>

#include "trace/diagram/diagram_internal.h"

enum { WIDTH_MIN = 220, PADDING = 10, BETWEEN = 6 };
enum { LINE_MIN = 12 }; /* a box has room for so many characters in a line, unless it has fewer */

static uint32_t count_boxes(struct span layer)
{
    uint32_t count = 0;
    for (struct span box; diagram_next_word(&layer, '|', &box);)
        count++;
    return count;
}

/* Takes the parentheses off, if it has them. */
static bool is_bare(struct span *box)
{
    if (box->size < 2 || box->data[0] != '(' || box->data[box->size - 1] != ')')
        return false;
    *box = span_of(box->data + 1, box->size - 2);
    return true;
}

/* No word is cut. */
static double least_width(struct span box)
{
    is_bare(&box);
    double characters = fmin(LINE_MIN, (double)diagram_characters(box));
    for (struct span word; diagram_next_word(&box, ' ', &word);)
        characters = fmax(characters, (double)diagram_characters(word));
    return ceil(DIAGRAM_CHARACTER_WIDTH * characters) + 2 * PADDING;
}

double diagram_layers_width(struct span layers)
{
    double width = layers.size > 0 ? WIDTH_MIN : 0;
    for (struct span layer; diagram_next_word(&layers, ',', &layer);) {
        uint32_t count = count_boxes(layer);
        for (struct span box; diagram_next_word(&layer, '|', &box);)
            width = fmax(width, count * (least_width(box) + BETWEEN) - BETWEEN);
    }
    return width;
}

/* Writes the words in the middle of the box, and returns their height. Without `out` it only measures. */
static double write_words(FILE *out, struct span box, double left, double width, double top)
{
    const char *class = is_bare(&box) ? "dim" : "said";
    struct diagram_pen pen = {.out = out,
                              .x = left + width / 2,
                              .y = top + DIAGRAM_TEXT_HEIGHT - 3,
                              .width = (size_t)((width - PADDING) / DIAGRAM_CHARACTER_WIDTH),
                              .centred = true,
                              .bare = true};
    diagram_write(&pen, class, box);
    return DIAGRAM_TEXT_HEIGHT * pen.shape.lines;
}

/* Returns where it ends. */
static double draw_layer(FILE *out, struct span layer, double left, double width, double top, uint32_t colour)
{
    double each = (width + BETWEEN) / count_boxes(layer) - BETWEEN, height = 0;
    for (struct span rest = layer, box; diagram_next_word(&rest, '|', &box);)
        height = fmax(height, write_words(NULL, box, 0, each, 0) + 2 * PADDING);
    for (struct span box; out != NULL && diagram_next_word(&layer, '|', &box);) {
        struct span words = box;
        if (box.size > 0 && !is_bare(&words))
            fprintf(out,
                    "<rect class=\"layer m%u s%u\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\" rx=\"5\"/>",
                    colour, colour, left, top, each, height);
        write_words(out, box, left, each, top + (height - write_words(NULL, box, 0, each, 0)) / 2);
        left += each + BETWEEN;
    }
    return top + height + BETWEEN;
}

double diagram_draw_layers(FILE *out, struct span layers, double left, double top)
{
    double width = diagram_layers_width(layers);
    uint32_t count = 0;
    for (struct span layer; diagram_next_word(&layers, ',', &layer);)
        if (layer.size > 0)
            top = draw_layer(out, layer, left, width, top, count++ % 2 == 0 ? 0 : 2);
    return top;
}
