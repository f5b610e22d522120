/* Lines of text as a picture, for the lessons whose result is printed. Lines with columns are drawn as a table: its
 * head is bold, every other row is shaded, and a cell that says yes or no is green or red. */
#include <ctype.h>
#include <math.h>

#include "lab/diagram/diagram_frame.h"
#include "trace/diagram/diagram_internal.h"

enum { EDGE = 14, INDENT = 8, LINE_HEIGHT = 22, BLANK_HEIGHT = 10, WIDTH_MIN = 690, GREEN = 2 };

/* Takes the blanks before the next cell, and that cell, which ends at two blanks. False: there is none. */
static bool next_cell(struct span *rest, struct span *cell)
{
    while (diagram_take(rest, " "))
        continue;
    size_t size = 0;
    while (size < rest->size && !(rest->data[size] == ' ' && (size + 1 == rest->size || rest->data[size + 1] == ' ')))
        size++;
    *cell = span_of(span_take(rest, size), size);
    return size > 0;
}

static bool has_columns(struct span line)
{
    struct span first, second;
    return next_cell(&line, &first) && next_cell(&line, &second);
}

/* A head names the columns, so none of its cells but the first is a number. */
static bool may_be_head(struct span line)
{
    uint32_t cells = 0, numbers = 0;
    for (struct span cell; next_cell(&line, &cell); cells++) {
        bool words = false;
        for (size_t i = 0; i < cell.size; i++)
            words |= isalpha(cell.data[i]) != 0;
        numbers += cells > 0 && !words;
    }
    return cells > 2 && numbers == 0;
}

static void draw_verdicts(struct span line, double top, FILE *out)
{
    for (struct span rest = line, cell; next_cell(&rest, &cell);) {
        struct span after = cell, word;
        diagram_next_word(&after, '(', &word);
        bool good = diagram_lists(span_string("yes,possible,works"), word);
        if (!good && !diagram_lists(span_string("no,impossible,stops"), word))
            continue;
        double before = (double)diagram_characters(span_of(line.data, (size_t)(cell.data - line.data)));
        int colour = good ? GREEN : DIAGRAM_COLOUR_OF_LIES;
        fprintf(out, "<rect class=\"box m%d s%d\" x=\"%.1f\" y=\"%.0f\" width=\"%.1f\" height=\"%d\" rx=\"4\"/>",
                colour, colour, EDGE + INDENT + DIAGRAM_CHARACTER_WIDTH * before - 5, top + 2,
                DIAGRAM_CHARACTER_WIDTH * (double)diagram_characters(cell) + 10, LINE_HEIGHT - 4);
    }
}

/* `row` is its place in a table, from 1; 0: it is in none. */
static void draw_line(struct span line, uint32_t row, double top, double width, FILE *out)
{
    struct span rest = line;
    bool head = row == 1 && may_be_head(line);
    if (row % 2 == 1)
        fprintf(out, "<rect class=\"s%d\" opacity=\"%s\" x=\"%d\" y=\"%.0f\" width=\"%.0f\" height=\"%d\"/>",
                head ? 0 : 7, head ? ".18" : ".08", EDGE, top, width, LINE_HEIGHT);
    if (row > 0)
        draw_verdicts(line, top, out);
    fprintf(out, "<text class=\"%s\" x=\"%d\" y=\"%.0f\" xml:space=\"preserve\" style=\"white-space:pre\">",
            head                        ? "said"
            : diagram_take(&rest, "$ ") ? "dim"
                                        : "words",
            EDGE + INDENT, top + 15);
    diagram_text(out, line);
    fputs("</text>\n", out);
}

/* Returns where they end. Without `out` it only measures. A head may have a blank line below it. */
static double draw_lines(struct span lines, double top, double width, FILE *out)
{
    uint32_t row = 0;
    bool only_heads = true;
    for (struct span line; diagram_next_word(&lines, '\n', &line);) {
        row = has_columns(line) ? row + 1 : line.size == 0 && only_heads ? row : 0;
        only_heads = row == 0 || (only_heads && may_be_head(line));
        bool second_head = only_heads && row == 2 && lines.size > 0 && lines.data[0] == '\n';
        if (out != NULL && line.size > 0)
            draw_line(line, second_head ? 1 : row, top, width, out);
        top += line.size > 0 ? LINE_HEIGHT : BLANK_HEIGHT;
    }
    return top;
}

void diagram_write_lines(const char *title, const char *lines, FILE *out)
{
    double width = WIDTH_MIN;
    for (struct span rest = span_string(lines), line; diagram_next_word(&rest, '\n', &line);)
        width = fmax(width, ceil(DIAGRAM_CHARACTER_WIDTH * (double)diagram_characters(line)) + 2 * INDENT);
    double top = diagram_write_large(NULL, "title", span_string(title), EDGE, 10, width) + EDGE;
    diagram_begin_svg(out, width + 2 * EDGE, draw_lines(span_string(lines), top, width, NULL) + EDGE);
    diagram_write_large(out, "title", span_string(title), EDGE, 10, width);
    draw_lines(span_string(lines), top, width, out);
    fputs("</svg>\n", out);
}
