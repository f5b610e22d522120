/* Lines of text as a picture, for the lessons whose result is a table. */
#include <string.h>

#include "trace/diagram/diagram_internal.h"

enum { EDGE = 14, TITLE_HEIGHT = 36, LINE_HEIGHT = 17, WIDTH_MIN = 720 };

#define CHARACTER_WIDTH 7.83
#define TITLE_CHARACTER_WIDTH 10.85

static size_t characters(const char *text, size_t size)
{
    size_t count = 0;
    for (size_t i = 0; i < size; i++)
        count += ((unsigned char)text[i] & 0xc0) != 0x80;
    return count;
}

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

void diagram_write_lines(const char *title, const char *lines, FILE *out)
{
    static const char rules[] = "text{fill:$ink}.back{fill:$back}.command{fill:$m0}";
    double widest = TITLE_CHARACTER_WIDTH * (double)characters(title, strlen(title));
    size_t height = 2 * EDGE + TITLE_HEIGHT, y = EDGE + TITLE_HEIGHT;
    for (const char *line = lines; *line != '\0'; line = next_line(line)) {
        double width = CHARACTER_WIDTH * (double)characters(line, strcspn(line, "\n"));
        widest = width > widest ? width : widest;
        height += LINE_HEIGHT;
    }
    size_t width = 2 * (size_t)EDGE + (widest > WIDTH_MIN ? (size_t)widest : WIDTH_MIN);
    fprintf(out,
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%zu\" height=\"%zu\" viewBox=\"0 0 %zu %zu\">\n<style>\n"
            "text{font:13px ui-monospace,SFMono-Regular,Menlo,Consolas,'DejaVu Sans Mono',monospace;white-space:pre}\n"
            ".title{font-size:18px}.title,.command{font-weight:600}\n",
            width, height, width, height);
    diagram_write_rules(out, rules, false);
    fputs("\n@media (prefers-color-scheme:dark){", out);
    diagram_write_rules(out, rules, true);
    fprintf(out,
            "}\n</style>\n<rect class=\"back\" width=\"100%%\" height=\"100%%\"/>\n"
            "<text class=\"title\" x=\"%d\" y=\"%d\">",
            EDGE, EDGE + LINE_HEIGHT);
    diagram_text(out, span_string(title));
    fputs("</text>\n", out);
    for (const char *line = lines; *line != '\0'; line = next_line(line)) {
        y += LINE_HEIGHT;
        fprintf(out, "<text%s x=\"%d\" y=\"%zu\" xml:space=\"preserve\">",
                strncmp(line, "$ ", 2) == 0 ? " class=\"command\"" : "", EDGE, y - 4);
        diagram_text(out, span_of(line, strcspn(line, "\n")));
        fputs("</text>\n", out);
    }
    fputs("</svg>\n", out);
}
