/* Panels in rows, each between its heading and its remarks (sketch.h). */
#include <math.h>

#include "lab/diagram/diagram_frame.h"
#include "lab/sketch/sketch_panel.h"
#include "trace/diagram/diagram_internal.h"

enum { EDGE = 14, GAP = 36, ROW_GAP = 20, HEADING_ROOM = 8 };
enum { WORDS_WIDTH_MIN = 240 };  /* a narrower panel is widened for its heading and remarks */
enum { TITLE_WIDTH_MAX = 1100 }; /* a longer title is wrapped */
enum { SLIDE_WIDTH_MIN = 690, SLIDE_WIDTH_MAX = 2400, SLIDE_WIDTH_STEP = 60, TITLE_ROOM = 60 };

static struct sketch_size draw_body(const struct sketch_panel *panel)
{
    enum sketch_kind kind = panel->head->kind;
    return kind == SKETCH_TABLE      ? sketch_draw_table(panel)
           : kind == SKETCH_TIMELINE ? sketch_draw_timeline(panel)
           : kind == SKETCH_MAP      ? sketch_draw_map(panel)
                                     : sketch_draw_graph(panel);
}

static double width_of(struct sketch_panel panel)
{
    panel.out = NULL;
    double words = DIAGRAM_HEADING_CHARACTER_WIDTH / DIAGRAM_CHARACTER_WIDTH * sketch_text_width(panel.head->text);
    SKETCH_EACH (item, &panel)
        words = fmax(words, item->kind == SKETCH_REMARK ? sketch_text_width(item->text) : 0);
    return ceil(fmax(draw_body(&panel).width, fmin(words + 2 * DIAGRAM_CHARACTER_WIDTH, WORDS_WIDTH_MIN)));
}

/* Returns where they end. */
static double draw_remarks(const struct sketch_panel *panel, double top, double width)
{
    struct diagram_pen pen = {.out = panel->out,
                              .x = panel->left,
                              .y = top + SKETCH_LEADING + 2,
                              .width = (size_t)fmax(1, width / DIAGRAM_CHARACTER_WIDTH),
                              .leading = SKETCH_LEADING - DIAGRAM_TEXT_HEIGHT,
                              .bare = true};
    SKETCH_EACH (item, panel)
        if (item->kind == SKETCH_REMARK)
            diagram_write(&pen, item->tone == SKETCH_RED ? "grave" : "dim", span_string(item->text));
    return pen.shape.lines > 0 ? pen.y - SKETCH_LEADING + 4 : top;
}

/* The first panel from that item on. Its head is its end if there is none. */
static struct sketch_panel panel_from(const struct sketch *sketch, const struct sketch_item *item, FILE *out)
{
    const struct sketch_item *last = sketch->items + sketch->count;
    while (item < last && item->kind > SKETCH_MAP)
        item++;
    struct sketch_panel panel = {.head = item, .end = item + (item < last), .out = out};
    while (panel.end < last && panel.end->kind > SKETCH_MAP)
        panel.end++;
    return panel;
}

/* The panels that fit side by side from `*next` on, which moves behind them. Their bodies begin at one height. */
static struct sketch_size draw_row(const struct sketch *sketch, struct sketch_panel *next, double left, double top,
                                   double width)
{
    struct sketch_panel panel = *next;
    double x = 0, body = top, bottom = top;
    for (; next->head < next->end; *next = panel_from(sketch, next->end, next->out)) {
        double own = width_of(*next);
        if (x > 0 && x + own > width)
            break;
        if (next->head->text[0] != '\0')
            body = fmax(body,
                        diagram_write_large(next->out, "heading", span_string(next->head->text), left + x, top, own) +
                            HEADING_ROOM);
        x += own + GAP;
    }
    for (x = 0; panel.head < next->head; panel = panel_from(sketch, panel.end, panel.out)) {
        double own = width_of(panel);
        panel.left = left + x;
        panel.top = body;
        double end = body + draw_body(&panel).height;
        bottom = fmax(bottom, draw_remarks(&panel, end, own));
        x += own + GAP;
    }
    return (struct sketch_size){x - GAP, bottom - top};
}

struct sketch_size sketch_draw(FILE *out, const struct sketch *sketch, double left, double top, double width)
{
    struct sketch_size size = {0, 0};
    for (struct sketch_panel next = panel_from(sketch, sketch->items, out); next.head < next.end;) {
        size.height += size.height > 0 ? ROW_GAP : 0;
        struct sketch_size row = draw_row(sketch, &next, left, top + size.height, width);
        size.width = fmax(size.width, row.width);
        size.height += row.height;
    }
    if (sketch->overflowed) {
        static const char words[] = "the rest is too much to draw";
        struct sketch_panel whole = {.out = out, .left = left, .top = top};
        sketch_text(&whole, (struct sketch_point){0, size.height + SKETCH_LEADING}, "grave", words);
        size = (struct sketch_size){fmax(size.width, sketch_text_width(words)), size.height + 2 * SKETCH_LEADING};
    }
    return size;
}

double sketch_slide_width(const struct sketch *sketch)
{
    double best = 0, least = INFINITY;
    for (int width = SLIDE_WIDTH_MIN; width <= SLIDE_WIDTH_MAX && width < least; width += SLIDE_WIDTH_STEP) {
        struct sketch_size size = sketch_draw(NULL, sketch, 0, 0, width);
        double slide = fmax(size.width + 2 * EDGE, (size.height + TITLE_ROOM) * 16 / 9);
        if (slide < least) {
            least = slide;
            best = size.width;
        }
    }
    return best;
}

void sketch_write_svg(const struct sketch *sketch, struct span title, FILE *out)
{
    double wrap = sketch_slide_width(sketch),
           words = ceil(DIAGRAM_TITLE_CHARACTER_WIDTH * (double)diagram_characters(title)) + 1;
    double width = fmax(fmax(wrap, SLIDE_WIDTH_MIN), words <= TITLE_WIDTH_MAX ? words : 0);
    double top = diagram_write_large(NULL, "title", title, EDGE, 10, width) + EDGE;
    double height = top + sketch_draw(NULL, sketch, 0, 0, wrap).height + EDGE;
    diagram_begin_svg(out, width + 2 * EDGE, height);
    diagram_write_large(out, "title", title, EDGE, 10, width);
    sketch_draw(out, sketch, EDGE + floor((width - wrap) / 2), top, wrap);
    fputs("</svg>\n", out);
}
