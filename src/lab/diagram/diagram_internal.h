/* What the parts of a diagram share: which rows it has and where everything stands. Distances in pixels. */
#ifndef LOCKSTEP_LAB_DIAGRAM_INTERNAL_H
#define LOCKSTEP_LAB_DIAGRAM_INTERNAL_H

#include "lab/diagram/diagram.h"
#include "lab/trace/trace_vectors.h"

enum {
    DIAGRAM_NAMES_MAX = 64, /* kinds of messages, and of states, that get a colour of their own in the legend */
    DIAGRAM_COLOURS = 8,
    DIAGRAM_INSTANT_NS = 10000,
    DIAGRAM_MARGIN_X = 96, /* of the column for clients, and for what concerns no member */
    DIAGRAM_TEXT_HEIGHT = 13,
    DIAGRAM_LOST_DROP = 24, /* a lost message ends so far below its sending, */
    DIAGRAM_LOST_STEP = 10, /* and each further one to that member so much lower */
};

#define DIAGRAM_CHARACTER_WIDTH 6.35

/* One or more items of a line that are one point. */
struct diagram_row {
    uint32_t item, item_last; /* items between them that are not this line's belong to other rows */
    uint32_t line;            /* TRACE_NONE: a mark that concerns no member */
    uint32_t folded;          /* rows that are left out between the one before and this one */
    uint32_t level;           /* rows of one level stand side by side */
    double y, fold_y;
};

struct diagram_names {
    struct span names[DIAGRAM_NAMES_MAX];
    bool drawn[DIAGRAM_NAMES_MAX];
    uint32_t count;
};

struct diagram {
    const struct trace *trace;
    const struct diagram_options *options;
    struct trace_vectors vectors; /* only when they are wanted */
    bool *routine;                /* of each deed; NULL: routine is drawn too */
    struct diagram_row *rows;
    uint32_t row_count;
    uint32_t *row_of;    /* of each item, or TRACE_NONE */
    uint32_t *column_of; /* of each line, or TRACE_NONE */
    uint32_t *columns;   /* lines */
    uint32_t column_count;
    bool clients;                     /* they have a line in the margin */
    uint32_t rows_before, rows_after; /* visible ones that the picture has no room for */
    uint32_t lines_left_out;
    struct diagram_names messages, states;
    double left, spacing, width, top, bottom; /* of the columns' area */
    FILE *out;
};

static inline bool diagram_has_column(const struct diagram *diagram, uint32_t line)
{
    return line != TRACE_NONE && diagram->column_of[line] != TRACE_NONE;
}

static inline bool diagram_is_mark(const struct trace_item *item, enum world_mark mark)
{
    return item->kind == TRACE_MARK && item->mark == mark;
}

/* diagram_routine.c: for each deed whether it is a sending that tells nothing. On the trace's heap; NULL: no memory. */
bool *diagram_routine(const struct trace *trace);

/* diagram_colours.c. Names are numbered as they appear in the whole trace, so every view of it has the same colours. */
void diagram_find_names(const struct trace *trace, struct diagram_names *messages, struct diagram_names *states);
/* Below DIAGRAM_COLOURS. The name counts as drawn. */
uint32_t diagram_colour(struct diagram_names *names, struct span name);
/* The palette as variables of CSS; and rules with its values in place of "$name", as converters of SVG need them. */
void diagram_write_variables(FILE *out, bool dark);
void diagram_write_rules(FILE *out, const char *rules, bool dark);

/* diagram_select.c: rows, columns, and what is hidden. False: no memory. */
bool diagram_select(struct diagram *diagram);
bool diagram_shows_sending(const struct diagram *diagram, uint32_t deed);
bool diagram_shows_reception(const struct diagram *diagram, const struct trace_item *item);
/* Whether it is what a scenario saw, missed or printed. */
bool diagram_is_narration(const struct trace *trace, const struct trace_item *item);
/* What a mark of a client says, behind "client N "; `*asks`: it goes from the client to the node. */
struct span diagram_client(const struct diagram *diagram, const struct trace_item *item, bool *asks, bool *hears);

/* diagram_fold.c: of a scenario's `count` rows about `most` are kept, those nearest to what its script did and saw; of
 * other traces all. On the trace's heap; NULL: no memory. */
bool *diagram_fold(const struct diagram *diagram, uint32_t count, uint32_t most);

/* diagram_layout.c: across, and then down from `top`. */
void diagram_layout_columns(struct diagram *diagram);
void diagram_layout_rows(struct diagram *diagram);
double diagram_x(const struct diagram *diagram, uint32_t line);
/* Also of an item that has no row: the upper or lower edge, a fold, or between its neighbours. */
double diagram_y(const struct diagram *diagram, uint32_t item);
bool diagram_in_margin(const struct diagram *diagram, const struct diagram_row *row);
/* How far below its sending an arrow ends that was not received. */
double diagram_lost_drop(const struct diagram *diagram, uint32_t arrow);

/* diagram_words.c */
struct diagram_pen {
    FILE *out;    /* NULL: it only moves */
    double x, y;  /* of the next line of text */
    size_t width; /* in characters */
};
/* In as many lines as it takes; the first `bold` bytes stand out. */
void diagram_write(struct diagram_pen *pen, const char *class, struct span text, size_t bold);
/* All that is said of a row, from `y` down. Returns the height; without `out` it does no more. */
double diagram_caption(struct diagram *diagram, uint32_t row, double y, FILE *out);
/* The state that a note leads to: what stands behind "->"; empty: none. */
struct span diagram_state_of(struct span note);
/* Bytes are not characters. */
size_t diagram_characters(struct span text);

/* diagram_marks.c and diagram_arrows.c: draw. */
void diagram_draw_spans(struct diagram *diagram);
void diagram_draw_lines(struct diagram *diagram);
void diagram_draw_arrows(struct diagram *diagram);
void diagram_draw_rows(struct diagram *diagram);
/* Text as XML. */
void diagram_text(FILE *out, struct span text);

#endif
