/* A diagram as SVG: what frames it, and its style. */
#include <stdlib.h>
#include <string.h>

#include "lab/diagram/diagram_internal.h"

enum { LEGEND_HEIGHT = 20 };

void diagram_text(FILE *out, struct span text)
{
    for (size_t i = 0; i < text.size; i++) {
        switch (text.data[i]) {
        case '<':
            fputs("&lt;", out);
            break;
        case '>':
            fputs("&gt;", out);
            break;
        case '&':
            fputs("&amp;", out);
            break;
        case '"':
            fputs("&quot;", out);
            break;
        default:
            putc(text.data[i], out);
        }
    }
}

static void write_colours(FILE *out, bool dark)
{
    static const char rules[] =
        "text,.dot{fill:$ink}.sub,.dim,.time,.vector,.plain,.dot.clients,.asktip{fill:$dim}.back,.fold{fill:$back}\n"
        ".line{stroke:$line}.line.clients,.ask,.hatch,.fold{stroke:$dim}.bad{stroke:$bad}\n"
        ".erase,.veil{stroke:$back}\n"
        ".grave,.broken{fill:$bad}.fault,.markdot{fill:$warn}.cut{fill:$cut}.faulty,.cutlane{fill:$lane}\n";
    diagram_write_rules(out, rules, dark);
    for (int i = 0; i < DIAGRAM_COLOURS; i++) {
        char rule[128];
        snprintf(rule, sizeof rule, ".m%d{stroke:$m%d}.f%d,.t%d,.s%d{fill:$m%d}", i, i, i, i, i, i);
        diagram_write_rules(out, rule, dark);
    }
    putc('\n', out);
}

static void write_style(FILE *out)
{
    fputs("<style>\n"
          "text{font-size:10.5px;font-family:ui-monospace,SFMono-Regular,Menlo,Consolas,'DejaVu Sans Mono',monospace}\n"
          ".title,.head,.name,.said,.grave,.fault{font-weight:600}.title{font-size:12px}\n"
          ".head{font-size:14px;text-anchor:middle}.time{text-anchor:end;font-size:10px}\n"
          ".line{stroke-width:1.5;fill:none}.line.clients,.fold{stroke-dasharray:2 4}.erase{stroke-width:12}\n"
          ".ask{stroke-dasharray:1 3}.state{opacity:.38}.broken{opacity:.14}.hatch{stroke-width:1.6}\n"
          ".arrow{stroke-width:1.1;fill:none}.again .arrow{stroke-dasharray:2 3}.lost .arrow{stroke-dasharray:5 3}\n"
          ".late{opacity:.55}.bad{stroke-width:2;fill:none}.crash{stroke-width:3}\n"
          ".veil{stroke-width:12;stroke-opacity:.78}\n"
          ".down{fill:url(#hatch);opacity:.55}.paused{fill:url(#hatch)}\n",
          out);
    write_colours(out, false);
    fputs("@media (prefers-color-scheme:dark){", out);
    write_colours(out, true);
    fputs("}\n</style>\n"
          "<defs><pattern id=\"hatch\" width=\"5\" height=\"5\" patternTransform=\"rotate(45)\" "
          "patternUnits=\"userSpaceOnUse\"><path class=\"hatch\" d=\"M0 0V5\"/></pattern></defs>\n",
          out);
}

/* ---- the head and the legend ---- */

static uint32_t count_routine(const struct diagram *diagram)
{
    uint32_t count = 0;
    for (uint32_t a = 0; diagram->routine != NULL && a < diagram->trace->arrow_count; a++)
        count += diagram->routine[diagram->trace->arrows[a].deed];
    return count;
}

static void write_left_out(const struct diagram *diagram, struct diagram_pen *pen)
{
    char line[160];
    uint32_t routine = count_routine(diagram);
    if (routine > 0) {
        snprintf(line, sizeof line, "left out: %u heartbeats and repetitions (--from and --to show them)", routine);
        diagram_write(pen, "sub", span_string(line), 0);
    }
    if (diagram->rows_before + diagram->rows_after > 0) {
        snprintf(line, sizeof line, "left out: %u earlier and %u later rows (--from, --to and --rows choose)",
                 diagram->rows_before, diagram->rows_after);
        diagram_write(pen, "sub", span_string(line), 0);
    }
    if (diagram->lines_left_out > 0) {
        snprintf(line, sizeof line, "left out: %u members (at most %d are drawn)", diagram->lines_left_out,
                 DIAGRAM_LINES_MAX);
        diagram_write(pen, "sub", span_string(line), 0);
    }
}

/* Returns where it ends. */
static double write_head(const struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    struct diagram_pen pen = {diagram->out, 14, 26, (size_t)((diagram->width - 28) / 7.3)};
    struct span protocol = trace_text(trace, trace->protocol);
    char line[TRACE_TEXT_MAX + 100];
    diagram_write(&pen, "title", trace->title != TRACE_NONE ? trace_text(trace, trace->title) : span_string("trace"),
                  0);
    pen.y += 6;
    snprintf(line, sizeof line, "%.*s; time runs down and is not to scale%s", (int)protocol.size,
             protocol.size > 0 ? (const char *)protocol.data : "",
             trace->cut ? "; the trace was too long to keep whole" : "");
    diagram_write(&pen, "sub", span_string(line), 0);
    write_left_out(diagram, &pen);
    return pen.y;
}

struct legend {
    double x, y;
};

static void legend_step(const struct diagram *diagram, struct legend *at, size_t characters)
{
    double width = 34 + 6.6 * (double)characters;
    if (at->x > 14 && at->x + width > diagram->width - 10) {
        at->x = 14;
        at->y += LEGEND_HEIGHT;
    }
}

static void write_legend_words(const struct diagram *diagram, struct legend *at, struct span name)
{
    fprintf(diagram->out, "<text x=\"%.1f\" y=\"%.1f\">", at->x + 22, at->y + 3.5);
    diagram_text(diagram->out, name);
    fputs("</text>\n", diagram->out);
    at->x += 40 + 6.6 * (double)diagram_characters(name);
}

static double write_legend(const struct diagram *diagram, double top)
{
    struct legend at = {.x = 14, .y = top};
    for (uint32_t i = 0; i < diagram->messages.count; i++) {
        struct span name = diagram->messages.names[i];
        if (!diagram->messages.drawn[i])
            continue;
        legend_step(diagram, &at, name.size);
        uint32_t colour = i % DIAGRAM_COLOURS;
        fprintf(diagram->out, "<path class=\"arrow m%u\" d=\"M%.1f %.1fh12\"/>", colour, at.x, at.y);
        fprintf(diagram->out, "<path class=\"f%u\" d=\"M%.1f %.1fl-7 -3.5v7Z\"/>", colour, at.x + 17, at.y);
        write_legend_words(diagram, &at, name);
    }
    for (uint32_t i = 0; i < diagram->states.count; i++) {
        struct span name = diagram->states.names[i];
        if (!diagram->states.drawn[i])
            continue;
        legend_step(diagram, &at, name.size);
        fprintf(diagram->out, "<rect class=\"state s%u\" x=\"%.1f\" y=\"%.1f\" width=\"10\" height=\"12\"/>",
                i % DIAGRAM_COLOURS, at.x + 5, at.y - 6);
        write_legend_words(diagram, &at, name);
    }
    static const struct {
        const char *drawing, *words;
    } signs[] = {{"<path class=\"bad\" d=\"M4 -4l8 8m0 -8l-8 8\"/>", "never received; crashed"},
                 {"<g class=\"again\"><path class=\"arrow m7\" d=\"M0 0h16\"/></g>", "came twice"},
                 {"<rect class=\"paused\" x=\"3\" y=\"-6\" width=\"12\" height=\"12\"/>", "down or paused"},
                 {"<rect class=\"cutlane\" x=\"6\" y=\"-6\" width=\"5\" height=\"12\"/>", "links are cut"}};
    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++) {
        legend_step(diagram, &at, strlen(signs[i].words));
        fprintf(diagram->out, "<g transform=\"translate(%.1f %.1f)\">%s</g>", at.x, at.y, signs[i].drawing);
        write_legend_words(diagram, &at, span_string(signs[i].words));
    }
    return at.y + LEGEND_HEIGHT;
}

/* What the picture holds, in memory: only then is it known how high it is. False: there is none. */
static bool draw_body(struct diagram *diagram, char **body, size_t *size, double *height)
{
    FILE *out = diagram->out;
    diagram->out = open_memstream(body, size);
    if (diagram->out != NULL) {
        diagram_layout_columns(diagram);
        diagram->top = write_head(diagram) + 30;
        diagram_layout_rows(diagram);
        diagram_draw_spans(diagram);
        diagram_draw_lines(diagram);
        diagram_draw_arrows(diagram);
        diagram_draw_rows(diagram);
        *height = write_legend(diagram, diagram->bottom + 26) - 2;
    }
    bool good = diagram->out != NULL && fclose(diagram->out) == 0;
    diagram->out = out;
    return good;
}

static bool write_picture(struct diagram *diagram)
{
    FILE *out = diagram->out;
    char *body = NULL;
    size_t size = 0;
    double height = 0;
    bool good = draw_body(diagram, &body, &size, &height);
    if (!good)
        goto done;
    fputs("<svg xmlns=\"http://www.w3.org/2000/svg\"", out);
    fprintf(out, " viewBox=\"0 0 %.0f %.0f\" width=\"%.0f\" height=\"%.0f\">\n", diagram->width, height,
            diagram->width, height);
    write_style(out);
    fprintf(out, "<rect class=\"back\" width=\"%.0f\" height=\"%.0f\" rx=\"8\"/>\n", diagram->width, height);
    fwrite(body, 1, size, out);
    fputs("</svg>\n", out);
done:
    free(body);
    return good;
}

enum diagram_result diagram_write_svg(const struct trace *trace, const struct diagram_options *options, FILE *out)
{
    struct diagram diagram = {.trace = trace, .options = options, .out = out};
    bool room = (!options->vectors || trace_vectors_make(&diagram.vectors, trace)) && diagram_select(&diagram);
    if (room) {
        diagram_find_names(trace, &diagram.messages, &diagram.states);
        room = write_picture(&diagram);
    }
    heap_free(trace->heap, diagram.routine);
    heap_free(trace->heap, diagram.rows);
    heap_free(trace->heap, diagram.row_of);
    heap_free(trace->heap, diagram.column_of);
    heap_free(trace->heap, diagram.columns);
    if (diagram.vectors.counts != NULL)
        trace_vectors_free(&diagram.vectors);
    if (!room)
        return DIAGRAM_NO_MEMORY;
    return fflush(out) == 0 && !ferror(out) ? DIAGRAM_OK : DIAGRAM_NOT_WRITTEN;
}
