/* A diagram as SVG: the sheet on which its runs and drawings stand. A sheet of stories is given the shape of a slide
 * as far as possible: runs stand side by side, and a long one is cut into parts that do. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "lab/diagram/diagram_drawings.h"
#include "lab/diagram/diagram_figure.h"
#include "lab/diagram/diagram_frame.h"
#include "trace/diagram/diagram_internal.h"

enum { EDGE = 14, GAP = 22, LEGEND_HEIGHT = 19, HEADS_HEIGHT = 36 };
enum { FRAME_HEIGHT = 66 /* of title and legend */ };
enum { STRETCH_STEP = 6, SMALL_STRETCH_MAX = 54, STRETCH_MAX = 72 };
/* Flatter arrows are worse than the smaller text of a sheet of this height. */
enum { NEEDED_STRETCH = 12, STRETCHED_HEIGHT = 690 };
enum { TITLE_WIDTH_MAX = 1150 };    /* a longer title is wrapped */
enum { DRAWINGS_WIDTH_MIN = 1100 }; /* in which the drawings below the runs may stand side by side */
enum { SHEET_WIDTH_MIN = 720, UNCUT_HEIGHT = 600 /* a story of this height fits a slide as it is */ };

/* ---- the sheet ---- */

struct sheet {
    struct diagram runs[DIAGRAM_RUNS_MAX];
    uint32_t run_count;
    uint32_t across;         /* parts that stand side by side */
    struct span layers;      /* of the block diagram, which stands to the left of the runs */
    struct sketch *drawings; /* which stand below the block diagram, or below the runs */
    bool drawings_below;
    double left; /* where the runs begin */
    double width, width_min;
    FILE *out; /* NULL: it is only measured */
};

/* The only run of a scenario needs none, unless the script gave it one or a rule is switched off. Its settings then
 * belong in the legend. */
static struct span heading_of(const struct sheet *sheet, const struct diagram *run, uint32_t part,
                              struct span *settings)
{
    struct span heading = run->story.heading, rest = heading, word;
    if (part > 0)
        return span_string("continued");
    if (sheet->run_count > 1 || run->options->runs > 1 || !diagram_take(&rest, "run 1: "))
        return heading;
    diagram_next_word(&rest, ',', &word);
    diagram_take(&rest, " ");
    for (heading = rest; heading.size > 0; span_take(&heading, 1)) {
        struct span broken = heading;
        if (diagram_take(&broken, "broken on purpose: "))
            return rest;
    }
    if (settings != NULL)
        *settings = rest;
    return heading;
}

static void draw_part(struct diagram *run, uint32_t part, double x, double y, FILE *out)
{
    run->out = out;
    run->part = run->parts[part];
    fprintf(out, "<g class=\"run\" transform=\"translate(%.1f %.1f)\">\n", x, y - run->part.top);
    run->curve_count = 0;
    diagram_draw_spans(run);
    diagram_draw_lines(run);
    diagram_draw_rollbacks(run);
    diagram_route_arrows(run);
    diagram_find_spots(run);
    diagram_draw_arrows(run);
    diagram_draw_rows(run);
    diagram_draw_checkpoints(run);
    fputs("</g>\n", out);
}

struct place {
    uint32_t run, part;
};

static struct place next_place(const struct sheet *sheet, struct place at)
{
    return at.part + 1 < sheet->runs[at.run].part_count ? (struct place){at.run, at.part + 1}
                                                        : (struct place){at.run + 1, 0};
}

/* The parts that stand side by side from `*at` on, which moves behind them. Returns where they end. */
static double draw_tier(struct sheet *sheet, struct place *at, double top)
{
    double x = sheet->left, heads = top, bottom = top;
    struct place end = *at;
    for (uint32_t i = 0; i < sheet->across && end.run < sheet->run_count; i++, end = next_place(sheet, end)) {
        const struct diagram *run = &sheet->runs[end.run];
        heads = fmax(heads, diagram_write_large(sheet->out, end.part > 0 ? "heading dim" : "heading",
                                                heading_of(sheet, run, end.part, NULL), x, top, run->width));
        x += run->width + GAP;
    }
    sheet->width = fmax(sheet->width, x - GAP + EDGE);
    for (x = sheet->left; at->run != end.run || at->part != end.part; *at = next_place(sheet, *at)) {
        struct diagram *run = &sheet->runs[at->run];
        if (sheet->out != NULL)
            draw_part(run, at->part, x, heads + HEADS_HEIGHT, sheet->out);
        bottom = fmax(bottom, heads + HEADS_HEIGHT + run->parts[at->part].bottom - run->parts[at->part].top);
        x += run->width + GAP;
    }
    return bottom;
}

static double draw_tiers(struct sheet *sheet, double top)
{
    double bottom = diagram_draw_layers(sheet->out, sheet->layers, EDGE, top + EDGE) + EDGE;
    if (sheet->drawings->count > 0 && !sheet->drawings_below) {
        bottom = sheet->layers.size > 0 ? bottom : top;
        bottom += sketch_draw(sheet->out, sheet->drawings, EDGE, bottom, sheet->left - GAP - EDGE).height + EDGE;
    }
    for (struct place at = {0}; at.run < sheet->run_count;) {
        if (sheet->out != NULL && (at.run > 0 || at.part > 0))
            fprintf(sheet->out, "<path class=\"rule\" d=\"M%.1f %.1fH%.1f\"/>\n", sheet->left, top - 5,
                    sheet->width - EDGE);
        top = draw_tier(sheet, &at, top) + EDGE;
    }
    bottom = fmax(top, bottom);
    if (!sheet->drawings_below)
        return bottom;
    struct sketch_size size = sketch_draw(sheet->out, sheet->drawings, EDGE, bottom,
                                          fmax(sheet->width, DRAWINGS_WIDTH_MIN) - 2 * EDGE);
    sheet->width = fmax(sheet->width, size.width + 2 * EDGE);
    return bottom + size.height + EDGE;
}

/* Cuts each story into parts of about that height at most. Returns the number of all parts. */
static uint32_t cut(struct sheet *sheet, double height)
{
    uint32_t count = 0;
    for (struct diagram *run = sheet->runs; run < sheet->runs + sheet->run_count; run++) {
        diagram_layout_rows(run, 1);
        if (run->story.told && run->parts[0].bottom > height && !diagram_has_rollbacks(run))
            diagram_layout_rows(run, (uint32_t)fmin(DIAGRAM_PARTS_MAX, ceil(run->parts[0].bottom / height)));
        count += run->part_count;
    }
    return count;
}

/* Arrows get steeper as long as the sheet stays flatter than a slide, or small. */
static void fill_slide(struct sheet *sheet)
{
    for (int stretch = STRETCH_MAX; stretch >= 0; stretch -= STRETCH_STEP) {
        for (struct diagram *run = sheet->runs; run < sheet->runs + sheet->run_count; run++) {
            run->stretch = stretch;
            diagram_layout_rows(run, run->part_count);
        }
        double height = draw_tiers(sheet, 0) + FRAME_HEIGHT;
        double allowed = stretch <= NEEDED_STRETCH ? STRETCHED_HEIGHT : stretch <= SMALL_STRETCH_MAX ? UNCUT_HEIGHT : 0;
        if (height <= fmax(allowed, sheet->width * 9 / 16))
            return;
    }
}

/* The lines move apart as far as a slide has room beside the sheet, which gives words room between the arrows. */
static void widen(struct sheet *sheet)
{
    sheet->width = 0;
    double slide = fmax(sheet->width_min, (draw_tiers(sheet, 0) + FRAME_HEIGHT) * 16 / 9);
    if (sheet->across == 1) { /* runs that stand one below the other are compared line by line */
        diagram_layout_align(sheet->runs, sheet->run_count, fmax(slide, sheet->width) - sheet->left - EDGE);
        draw_tiers(sheet, 0);
    }
    for (struct diagram *run = sheet->runs; run < sheet->runs + sheet->run_count; run++) {
        diagram_layout_widen(run, (slide - sheet->width) / sheet->across);
        diagram_layout_rows(run, run->part_count);
    }
    sheet->width = sheet->width_min;
    draw_tiers(sheet, 0);
}

struct arrangement {
    enum diagram_wrap wrap;
    double part_height;
    uint32_t across;
    bool drawings_below;
    double size; /* the width of a slide that holds it, and more for what makes it harder to read */
};

static void wrap_captions(struct sheet *sheet, enum diagram_wrap wrap)
{
    for (uint32_t i = 0; i < sheet->run_count; i++)
        diagram_layout_columns(&sheet->runs[i], sheet->runs[i].story.told ? wrap : WRAP_USUAL);
}

/* Tries the ways to cut and to place. A cut must be worth it, and so must narrow captions, and drawings that take the
 * arrows' height. */
static void try_arrangements(struct sheet *sheet, enum diagram_wrap wrap, struct arrangement *best)
{
    double tallest = 0;
    wrap_captions(sheet, wrap);
    cut(sheet, INFINITY);
    for (uint32_t i = 0; i < sheet->run_count; i++)
        tallest = fmax(tallest, sheet->runs[i].story.told ? sheet->runs[i].parts[0].bottom : 0);
    for (uint32_t parts = 1; parts <= (tallest > UNCUT_HEIGHT ? DIAGRAM_PARTS_MAX : 1); parts++) {
        double height = parts == 1 ? INFINITY : tallest / parts + 1;
        for (uint32_t count = cut(sheet, height), across = count; across > 0; across--) {
            sheet->across = across;
            sheet->width = 0;
            double high = (draw_tiers(sheet, 0) + FRAME_HEIGHT) * 16 / 9;
            double size = fmax(high, sheet->width) * (1 + 0.1 * (count - sheet->run_count));
            size *= (wrap == WRAP_NARROW ? 1.04 : 1) * (sheet->drawings_below ? 1.15 : 1);
            if (size < best->size)
                *best = (struct arrangement){wrap, height, across, sheet->drawings_below, size};
        }
    }
}

static void place_drawings(struct sheet *sheet, bool below)
{
    double aside = fmax(diagram_layers_width(sheet->layers),
                        below ? 0 : sketch_draw(NULL, sheet->drawings, 0, 0, 0).width);
    sheet->drawings_below = below;
    sheet->left = EDGE + (aside > 0 ? aside + GAP : 0);
}

/* Takes the arrangement that a slide of 16:9 shows largest. */
static void arrange(struct sheet *sheet, struct span title)
{
    struct arrangement best = {.size = INFINITY};
    double words = ceil(DIAGRAM_TITLE_CHARACTER_WIDTH * (double)diagram_characters(title)) + 2 * EDGE + 1;
    sheet->width_min = fmax(SHEET_WIDTH_MIN, sheet->runs[0].story.told && words <= TITLE_WIDTH_MAX ? words : 0);
    sheet->layers = sheet->runs[0].story.told ? sheet->runs[0].story.layers : (struct span){0};
    for (int below = 0; below <= (sheet->drawings->count > 0); below++) {
        place_drawings(sheet, below);
        try_arrangements(sheet, WRAP_USUAL, &best);
        if (sheet->runs[0].story.told)
            try_arrangements(sheet, WRAP_WIDE, &best);
        if (sheet->runs[0].story.told && best.size > UNCUT_HEIGHT * 16.0 / 9)
            try_arrangements(sheet, WRAP_NARROW, &best);
    }
    place_drawings(sheet, best.drawings_below);
    wrap_captions(sheet, best.wrap);
    cut(sheet, best.part_height);
    sheet->across = best.across;
    sheet->width = sheet->width_min;
    fill_slide(sheet);
    widen(sheet);
}

/* ---- the legend ---- */

static const struct {
    const char *drawing, *words;
} signs[DIAGRAM_SIGNS] = {
    [SIGN_LOST] = {"<path class=\"bad\" d=\"M4 -4l8 8m0 -8l-8 8\"/>", "lost"},
    [SIGN_AGAIN] = {"<g class=\"again\"><path class=\"arrow m7\" d=\"M0 0h16\"/></g>", "comes twice"},
    [SIGN_DOWN] = {"<rect class=\"paused\" x=\"3\" y=\"-6\" width=\"12\" height=\"12\"/>", "down or paused"},
    [SIGN_CUT] = {"<rect class=\"cutlane\" x=\"6\" y=\"-6\" width=\"5\" height=\"12\"/>", "links are cut"},
    [SIGN_CLIENT] = {"<path class=\"ask\" d=\"M15 3l-13 -6m13 6l-3 -5m3 5l-6 1\"/>", "a client"},
    [SIGN_DELIVERY] = {"<circle class=\"delivered\" cx=\"9\" r=\"5.5\"/>", "delivery"},
    [SIGN_HELD] = {"<rect class=\"held\" x=\"5\" y=\"-7\" width=\"8\" height=\"14\"/>", "held back"},
    [SIGN_CHECKPOINT] = {"<rect class=\"checkpoint\" y=\"-5\" width=\"16\" height=\"10\"/>", "checkpoint"},
    [SIGN_TENTATIVE] = {"<rect class=\"checkpoint tentative\" y=\"-5\" width=\"16\" height=\"10\"/>", "tentative"},
    [SIGN_UNDONE] = {"<rect class=\"undone\" x=\"2\" y=\"-7\" width=\"14\" height=\"14\"/>", "undone"},
    [SIGN_RECOVERY_LINE] = {"<path class=\"recovery-line\" d=\"M-2 0h20\"/>", "recovery line"},
    [SIGN_SNAPSHOT] = {"<path class=\"recovery-line\" d=\"M-2 0h20\"/>", "the snapshot's cut"},
    [SIGN_IN_CHANNEL] = {"<path class=\"hop m1\" d=\"M-2 0h20\"/>", "crosses it, so it is in its channel"},
    [SIGN_LETTERS] = {NULL, "Greek letters: long numbers"},
    [SIGN_LAMPORT] = {NULL, "C: Lamport time"},
    [SIGN_VECTOR] = {NULL, "[ ]: vector timestamp"},
    [SIGN_TIMESTAMP] = {NULL, "ts: that of the arriving message"},
};

struct legend {
    const struct sheet *sheet;
    double x, y;
};

/* `drawing` may be NULL. */
static void write_entry(struct legend *at, const char *drawing, const char *words)
{
    double indent = drawing != NULL ? 22 : 0, width = indent + DIAGRAM_CHARACTER_WIDTH * (double)strlen(words);
    if (at->x > EDGE && at->x + width > at->sheet->width - EDGE) {
        at->x = EDGE;
        at->y += LEGEND_HEIGHT;
    }
    if (drawing != NULL)
        fprintf(at->sheet->out, "<g transform=\"translate(%.1f %.1f)\">%s</g>", at->x, at->y, drawing);
    fprintf(at->sheet->out, "<text class=\"dim\" x=\"%.1f\" y=\"%.1f\">", at->x + indent, at->y + 4.5);
    diagram_text(at->sheet->out, span_string(words));
    fputs("</text>\n", at->sheet->out);
    at->x += width + GAP;
}

static uint32_t count_left_out(const struct diagram *run)
{
    uint32_t count = 0;
    for (uint32_t a = 0; a < run->trace->arrow_count; a++) {
        const struct trace_arrow *arrow = &run->trace->arrows[a];
        if (run->story.told)
            count += run->story.inside[arrow->send_item] && arrow->from_line != arrow->to_line &&
                     !diagram_shows_arrow(run, a);
        else
            count += run->routine != NULL && run->routine[arrow->deed];
    }
    return count;
}

static void write_left_out(struct legend *at)
{
    const struct sheet *sheet = at->sheet;
    const struct diagram *first = &sheet->runs[0];
    uint32_t messages = 0, before = 0, after = 0, lines = 0;
    bool incomplete = false;
    char line[160];
    for (const struct diagram *run = first; run < first + sheet->run_count; run++) {
        messages += count_left_out(run);
        before += run->rows_before;
        after += run->story.told && trace_first_violation(run->trace) != TRACE_NONE ? 0 : run->rows_after;
        lines += run->lines_left_out;
        incomplete |= run->trace->cut;
    }
    snprintf(line, sizeof line,
             first->story.told ? "other messages left out: %u"
                               : "left out: %u heartbeats and repetitions (--from and --to show them)",
             messages);
    if (messages > 0)
        write_entry(at, NULL, line);
    snprintf(line, sizeof line, "left out: %u earlier and %u later rows (--from, --to and --rows choose)", before,
             after);
    if (before + after > 0)
        write_entry(at, NULL, line);
    snprintf(line, sizeof line, "left out: %u members (at most %d are drawn)", lines, DIAGRAM_LINES_MAX);
    if (lines > 0)
        write_entry(at, NULL, line);
    uint32_t hidden = 0;
    for (uint32_t i = 0; i < first->trace->line_count; i++)
        hidden += diagram_hides_line(first, i);
    snprintf(line, sizeof line, "members left out: %u", hidden);
    if (hidden > 0)
        write_entry(at, NULL, line);
    snprintf(line, sizeof line, "drawn: %u of %u runs", sheet->run_count, first->options->runs);
    if (first->options->runs > sheet->run_count && !first->story.failed)
        write_entry(at, NULL, line);
    if (incomplete)
        write_entry(at, NULL, "the trace was too long to keep whole");
}

/* Returns where it ends. */
static double write_legend(const struct sheet *sheet, double top)
{
    struct legend at = {.sheet = sheet, .x = EDGE, .y = top + 6};
    uint32_t drawn = 0;
    for (uint32_t i = 0; i < sheet->run_count; i++)
        drawn |= sheet->runs[i].signs;
    for (uint32_t sign = 0; sign < DIAGRAM_SIGNS; sign++)
        if ((drawn >> sign & 1) != 0)
            write_entry(&at, signs[sign].drawing, signs[sign].words);
    write_entry(&at, NULL, "time runs down, not to scale");
    write_left_out(&at);
    struct span settings = {0};
    struct words words = {.length = 0};
    heading_of(sheet, &sheet->runs[0], 0, &settings);
    words_add_string(&words, "settings: ");
    words_add(&words, settings);
    if (settings.size > 0)
        write_entry(&at, NULL, words.text);
    return at.y + LEGEND_HEIGHT;
}

/* ---- all of it ---- */

/* What a scenario wants drawn in place of its runs, or NULL. A run that has gone wrong is shown as it went. */
static const struct diagram_figure *figure_of(const struct diagram *run)
{
    struct span name = {0};
    for (uint32_t i = 0; run->story.told && i < run->trace->item_count; i++)
        diagram_is_direction(run->trace, &run->trace->items[i], "figure", &name);
    return trace_first_violation(run->trace) == TRACE_NONE && !run->story.failed ? diagram_figure_find(name) : NULL;
}

/* Whether the drawings are all that the script wants. A run that has gone wrong is shown as it went. */
static bool has_only_drawings(const struct sheet *sheet)
{
    const struct diagram *run = &sheet->runs[0];
    return sheet->drawings->count > 0 && diagram_hides(run, span_string("chart")) &&
           trace_first_violation(run->trace) == TRACE_NONE;
}

/* The body is drawn in memory first: only then is it known how high it is. False: there is none. */
static bool write_sheet(struct sheet *sheet, FILE *out)
{
    const struct trace *trace = sheet->runs[0].trace;
    struct span title = trace->title != TRACE_NONE ? trace_text(trace, trace->title) : span_string("trace");
    if (sheet->runs[0].story.failed) /* the story itself ends with the rest */
        diagram_next_word(&(struct span){title.data, title.size}, ':', &title);
    if (has_only_drawings(sheet)) {
        sketch_write_svg(sheet->drawings, title, out);
        return true;
    }
    char *body = NULL;
    size_t size = 0;
    const struct diagram_figure *figure = figure_of(&sheet->runs[0]);
    if (figure != NULL)
        sheet->width = figure->width;
    else
        arrange(sheet, title);
    sheet->out = open_memstream(&body, &size);
    if (sheet->out == NULL)
        return false;
    double top = diagram_write_large(sheet->out, "title", title, EDGE, 10, sheet->width - 2 * EDGE);
    double height;
    if (figure == NULL)
        height = write_legend(sheet, draw_tiers(sheet, top + 8));
    else
        height = figure->draw(sheet->out, top + 8, sheet->runs, sheet->run_count);
    bool good = fclose(sheet->out) == 0;
    if (good) {
        diagram_begin_svg(out, sheet->width, height);
        fwrite(body, 1, size, out);
        fputs("</svg>\n", out);
    }
    free(body);
    return good;
}

static bool prepare(struct diagram *run)
{
    return diagram_find_story(run) && diagram_select(run) && diagram_find_clocks(run) && diagram_reserve_curves(run);
}

static void release(struct diagram *run)
{
    struct heap *heap = run->trace->heap;
    diagram_free_story(run);
    heap_free(heap, run->routine);
    heap_free(heap, run->rows);
    heap_free(heap, run->row_of);
    heap_free(heap, run->column_of);
    heap_free(heap, run->columns);
    heap_free(heap, run->curves);
    diagram_free_clocks(run);
}

enum diagram_result diagram_write_runs(const struct trace *const *traces, uint32_t count,
                                       const struct diagram_options *options, FILE *out)
{
    struct sheet sheet = {.run_count = count, .drawings = calloc(1, sizeof *sheet.drawings)};
    bool room = sheet.drawings != NULL;
    for (uint32_t i = 0; i < count; i++) {
        sheet.runs[i] = (struct diagram){.trace = traces[i], .options = options};
        room = room && prepare(&sheet.runs[i]);
        if (room)
            diagram_add_drawings(&sheet.runs[i], sheet.drawings);
    }
    room = room && write_sheet(&sheet, out);
    for (uint32_t i = 0; i < count; i++)
        release(&sheet.runs[i]);
    free(sheet.drawings);
    if (!room)
        return DIAGRAM_NO_MEMORY;
    return fflush(out) == 0 && !ferror(out) ? DIAGRAM_OK : DIAGRAM_NOT_WRITTEN;
}

enum diagram_result diagram_write_svg(const struct trace *trace, const struct diagram_options *options, FILE *out)
{
    return diagram_write_runs(&trace, 1, options, out);
}
