/* What the parts of a diagram share: which rows it has and where everything stands. Distances in pixels. */
#ifndef LOCKSTEP_LAB_DIAGRAM_INTERNAL_H
#define LOCKSTEP_LAB_DIAGRAM_INTERNAL_H

#include "base/map.h"
#include "trace/diagram/diagram.h"
#include "trace/picture.h"
#include "trace/trace_vectors.h"

enum {
    DIAGRAM_COLOURS = 8,
    DIAGRAM_INSTANT_NS = 10000,
    DIAGRAM_STORY_INSTANT_NS = 600000, /* a member's writes to its disk fall within it, and no message's flight does */
    DIAGRAM_TEXT_HEIGHT = 15,
    DIAGRAM_LOST_DROP = 16, /* a lost message ends so far below its sending, */
    DIAGRAM_LOST_STEP = 10, /* and each further one to that member so much lower */
    DIAGRAM_PARTS_MAX = 4,  /* into which a long story is cut, to stand side by side */
    DIAGRAM_LETTERS = 12,   /* that stand for long numbers */
    DIAGRAM_RIGHT = 12,     /* from a line to a caption on its right, */
    DIAGRAM_LEFT = 24,      /* and on its left, where the arrows of clients and rollbacks are */
    DIAGRAM_FAR_LINE = 36,  /* from a caption on the left to the line before, so that it is nearer to its own */
    DIAGRAM_LEVEL_DROP = 9, /* of a caption whose last line is level with its dot */
};

#define DIAGRAM_CHARACTER_WIDTH 7.85

/* The lengths of a text's lines, in characters. The last entry stands for all further lines too. */
enum { DIAGRAM_SHAPE_LINES = 16 };
struct diagram_shape {
    uint32_t lines;
    uint8_t lengths[DIAGRAM_SHAPE_LINES];
};

/* Where a caption stands beside its dot. */
struct diagram_spot {
    double offset; /* from the line to the caption's nearer edge; negative: to the left */
    double drop;   /* 0: it ends just above the dot */
};

/* One or more items of a line that are one point. */
struct diagram_row {
    uint32_t item, item_last; /* items between them that are not this line's belong to other rows */
    uint32_t line;            /* TRACE_NONE: a mark that concerns no member */
    uint32_t folded;          /* rows that are left out between the one before and this one */
    uint32_t level;           /* rows of one level stand side by side */
    bool fresh;               /* all rows before it stand higher, so a part may begin with it */
    double y, fold_y;
    struct diagram_spot spot;
    struct diagram_shape shape; /* of its caption */
    bool clear;                 /* nothing runs behind its caption */
};

/* A parabola. Its control point lies halfway across, at the height `control`. */
struct diagram_curve {
    double x1, y1, x2, y2, control;
    uint32_t arrow; /* TRACE_NONE: it is a piece of the recovery line */
    double sag;     /* by which it keeps clear of another arrow with the same ends */
};

static inline double diagram_curve_y(const struct diagram_curve *curve, double x)
{
    double t = (x - curve->x1) / (curve->x2 - curve->x1);
    return (1 - t) * (1 - t) * curve->y1 + 2 * t * (1 - t) * curve->control + t * t * curve->y2;
}

enum diagram_arrow_flag {
    ARROW_SHOWN = 1,
    ARROW_WANTED = 2, /* the story is about it */
    ARROW_STRUCK = 4, /* by the script */
    ARROW_LOST = 8,
    ARROW_UNSENT = 16, /* its sender crashed before it left */
    ARROW_REPEATS = 32,
    ARROW_OFTEN = 64, /* its repetitions are left out */
    ARROW_LIE = 128,  /* an attack has sent it */
};

/* What is known of a run beyond its steps. Arrays are on the trace's heap. */
struct diagram_story {
    bool told; /* it is a scenario's, and is drawn as a lesson. Else every field of every message matters */
    /* The run disagrees with its script. What the script says of it may then be false, and is left out; and what the
     * script hides may be the reason, and is drawn. */
    bool failed;
    uint32_t open_end; /* a failed story goes on to its failure, so from this item on the script cannot end it */
    const struct exhibit_picture *picture;
    struct span heading, hide, show, names, clocks, ticks, layers, rename;
    bool of_groups;       /* it has lines for whole groups, so what members say to each other is background */
    bool *inside;         /* by item: it belongs to the story */
    uint32_t *before;     /* by item: the step before it on its line, or TRACE_NONE */
    uint32_t *held_until; /* by item: where the message that it receives is delivered; 0: it is not held back */
    bool *stale;          /* by deed: a note or view that says nothing new, or a delivery of what no message carries */
    uint8_t *arrows;      /* enum diagram_arrow_flag */
    uint32_t *like;       /* by arrow that repeats: the first one like it */
    struct map numbers;   /* of messages, by their field `m` */
    uint32_t number_count;
    uint64_t long_numbers[DIAGRAM_LETTERS]; /* hashes of those that have a letter */
    uint32_t long_number_count;
};

/* What the legend explains. */
enum diagram_sign {
    SIGN_LOST,
    SIGN_AGAIN,
    SIGN_DOWN,
    SIGN_CUT,
    SIGN_CLIENT,
    SIGN_DELIVERY,
    SIGN_HELD,
    SIGN_CHECKPOINT,
    SIGN_TENTATIVE,
    SIGN_UNDONE,
    SIGN_RECOVERY_LINE,
    SIGN_SNAPSHOT,
    SIGN_IN_CHANNEL,
    SIGN_LETTERS,
    SIGN_LAMPORT,
    SIGN_VECTOR,
    SIGN_TIMESTAMP,
    DIAGRAM_SIGNS
};

/* The rows [first, end), which stand between these heights. */
struct diagram_part {
    uint32_t first, end;
    double top, bottom;
};

/* Logical times by item, as far as they are wanted. */
struct diagram_clocks {
    bool lamport, vector;
    uint64_t *times;
    struct trace_vectors vectors;
};

struct diagram {
    const struct trace *trace;
    const struct diagram_options *options;
    struct diagram_story story;
    struct diagram_clocks clocks;
    bool *routine; /* of each deed; NULL: routine is drawn too, or the story decides */
    struct diagram_row *rows;
    uint32_t row_count;
    uint32_t *row_of;    /* of each item, or TRACE_NONE */
    uint32_t *column_of; /* of each line, or TRACE_NONE */
    uint32_t *columns;   /* lines */
    uint32_t column_count;
    uint32_t rows_before, rows_after; /* visible ones that the picture has no room for */
    uint32_t lines_left_out;
    double xs[DIAGRAM_LINES_MAX], width;
    double stretch;                                     /* more room for each arrow, where the sheet has it */
    size_t caption_width;                               /* in characters */
    struct diagram_part parts[DIAGRAM_PARTS_MAX], part; /* `part` is being drawn */
    uint32_t part_count;
    uint32_t left_columns;        /* the first so many have the room for their captions on the left */
    struct diagram_curve *curves; /* of the part that is being drawn */
    uint32_t curve_count;
    uint32_t signs; /* that were drawn, a bit each */
    FILE *out;
};

static inline bool diagram_has_column(const struct diagram *diagram, uint32_t line)
{
    return line != TRACE_NONE && diagram->column_of[line] != TRACE_NONE;
}

static inline bool diagram_has_clocks(const struct diagram *diagram)
{
    return diagram->clocks.lamport || diagram->clocks.vector;
}

static inline bool diagram_is_mark(const struct trace_item *item, enum world_mark mark)
{
    return item->kind == TRACE_MARK && item->mark == mark;
}

static inline int64_t diagram_instant_ns(const struct diagram *diagram)
{
    return diagram->story.told ? DIAGRAM_STORY_INSTANT_NS : DIAGRAM_INSTANT_NS;
}

/* ---- diagram_labels.c: what messages, notes and members are called ---- */

struct words {
    char text[TRACE_TEXT_MAX];
    size_t length;
};

void words_add(struct words *words, struct span text);
void words_add_string(struct words *words, const char *text);
void words_add_number(struct words *words, uint64_t number);
static inline struct span words_span(const struct words *words)
{
    return span_of(words->text, words->length);
}

/* Takes what stands before the next separator, and that too. False: nothing is left. */
bool diagram_next_word(struct span *rest, char separator, struct span *word);
/* If the text begins so, moves behind that. */
bool diagram_take(struct span *text, const char *beginning);
bool diagram_lists(struct span list, struct span word);
/* The value of name=value among fields; empty: there is none. */
struct span diagram_field(struct span fields, struct span name);
uint64_t diagram_number(struct span digits);
/* The field `m` of a string of fields; 0: there is none. */
uint64_t diagram_carried(const struct trace *trace, uint32_t fields);

void diagram_add_member(const struct diagram *diagram, uint32_t node, struct words *out);
/* "m2". Messages get their numbers as they are first named. */
void diagram_add_carried(struct diagram *diagram, uint64_t identity, struct words *out);
/* A sentence of the simulator, with members' names in place of "n2". */
void diagram_add_sentence(const struct diagram *diagram, struct span text, struct words *out);
/* Of a message with this name and these fields (strings). Without `numbered`, messages that it carries are just "m",
 * and it keeps a name that the script has changed. */
void diagram_label(struct diagram *diagram, uint32_t name, uint32_t fields, bool numbered, struct words *out);
/* A note as the protocol's picture has it, with its placeholders; empty: it is not drawn. */
struct span diagram_note_form(const struct diagram *diagram, const struct trace_deed *note);
void diagram_add_note(struct diagram *diagram, struct span form, const struct trace_deed *note, struct words *out);
/* The state that a note leads to: what stands behind "->"; empty: none. */
struct span diagram_state_of(struct span note);
/* Whether the options or the script leave out what is called so. */
bool diagram_hides(const struct diagram *diagram, struct span name);
/* The same of a member, by its name. */
bool diagram_hides_line(const struct diagram *diagram, uint32_t line);
/* The same of "NAME from MEMBER", "NAME to MEMBER" and "NAME except MEMBER", and of its two ends. */
bool diagram_hides_way(const struct diagram *diagram, struct span name, const struct trace_arrow *arrow);
/* Adds the text, in a story with a Greek letter for each long number. */
void diagram_add_shortened(struct diagram *diagram, struct span text, struct words *out);

/* ---- diagram_story.c ---- */

/* As much of the story as names and labels need. */
void diagram_find_names(struct diagram *diagram);
/* All of it. False: no memory. */
bool diagram_find_story(struct diagram *diagram);
void diagram_free_story(struct diagram *diagram);
/* Whether the script ends the picture at this item, or begins to leave a stretch out. */
bool diagram_breaks_off(const struct diagram *diagram, uint32_t item);
/* Whether a deed other than a sending is drawn. */
bool diagram_shows_deed(const struct diagram *diagram, uint32_t deed);
/* Adds "name=value" for each word of the state that is to be shown and that this step changes. False: there is none. */
bool diagram_add_changes(const struct diagram *diagram, uint32_t item, struct words *out);
/* Whether the step does something that is drawn, besides sending. */
bool diagram_has_news(const struct diagram *diagram, uint32_t item);
/* What a note in which the script speaks of its picture says behind that word; false: it is another item. */
bool diagram_is_direction(const struct trace *trace, const struct trace_item *item, const char *word,
                          struct span *rest);

/* diagram_story_arrows.c: which messages of a story are drawn. False: no memory. */
bool diagram_choose_arrows(struct diagram *diagram);

/* diagram_routine.c: for each deed whether it is a sending that tells nothing. On the trace's heap; NULL: no memory. */
bool *diagram_routine(const struct trace *trace);

/* ---- diagram_colours.c ---- */

/* Of a message or state, by what its name means; below DIAGRAM_COLOURS. */
uint32_t diagram_colour(struct span name);
/* Of an arrow that is a lie. */
enum { DIAGRAM_COLOUR_OF_LIES = 5 };
/* Whether a member in this state is doing nothing special, so that it needs no band. */
bool diagram_is_plain_state(struct span name);
/* The palette as variables of CSS; and rules with its values in place of "$name", as converters of SVG need them. */
void diagram_write_variables(FILE *out, bool dark);
void diagram_write_rules(FILE *out, const char *rules, bool dark);

/* ---- diagram_select.c: rows, columns, and what is hidden ---- */

/* False: no memory. */
bool diagram_select(struct diagram *diagram);
bool diagram_shows_arrow(const struct diagram *diagram, uint32_t arrow);
bool diagram_shows_sending(const struct diagram *diagram, uint32_t deed);
bool diagram_shows_reception(const struct diagram *diagram, const struct trace_item *item);
/* Whether it is what the script or a checker says about a story. That is no event, so it has no time. */
bool diagram_is_remark(const struct diagram *diagram, const struct diagram_row *row);
/* Whether it is what a scenario saw, missed or printed. */
bool diagram_is_narration(const struct trace *trace, const struct trace_item *item);

struct diagram_client {
    struct span all;          /* behind "client " */
    struct span number, what; /* `what` stands behind "asks" or "hears", else behind the number */
    bool asks, hears;
};
struct diagram_client diagram_client(const struct trace *trace, const struct trace_item *item);
/* The item in which the client of this mark last asked something, or TRACE_NONE. */
uint32_t diagram_request_of(const struct trace *trace, uint32_t item);

/* diagram_fold.c: of a scenario's `count` rows about `most` are kept, those nearest to what its script did and saw; of
 * other traces all. On the trace's heap; NULL: no memory. */
bool *diagram_fold(const struct diagram *diagram, uint32_t count, uint32_t most);

/* ---- diagram_layout.c ---- */

/* Where captions are wrapped: a sheet that is too wide for a slide gains by narrow ones, a tall one by wide ones. */
enum diagram_wrap { WRAP_USUAL, WRAP_WIDE, WRAP_NARROW, DIAGRAM_WRAPS };
void diagram_layout_columns(struct diagram *diagram, enum diagram_wrap wrap);
/* Of the times at the left edge of a story; 0: they are hidden. */
double diagram_times_width(const struct diagram *diagram);
/* Gives stories that have equally many lines the same places for them, unless that takes more than this width. */
void diagram_layout_align(struct diagram *runs, uint32_t count, double width_max);
/* Moves the lines of a story apart, by at most so much in all. */
void diagram_layout_widen(struct diagram *diagram, double more);
/* In at most so many parts of about the same height. */
void diagram_layout_rows(struct diagram *diagram, uint32_t parts);
double diagram_x(const struct diagram *diagram, uint32_t line);
/* Also of an item that has no row in the part that is being drawn: its upper or lower edge, a fold, or between the
 * item's neighbours. */
double diagram_y(const struct diagram *diagram, uint32_t item);
/* Whether its words run across all lines. */
bool diagram_is_across(const struct diagram *diagram, const struct diagram_row *row);
/* How far below its sending an arrow ends that was not received. */
double diagram_lost_drop(const struct diagram *diagram, uint32_t arrow);

/* ---- diagram_words.c ---- */

struct diagram_pen {
    struct diagram *diagram;    /* whose long numbers it shortens; may be NULL */
    FILE *out;                  /* NULL: it only moves */
    struct diagram_shape shape; /* of what it has written */
    bool centred;               /* `x` is the middle of its lines */
    bool leftwards;             /* its lines end at `x` */
    double x, y;                /* of the next line of text */
    size_t width;               /* in characters */
    size_t widest;              /* line that it has written */
    double leading;             /* more room between its lines, for larger letters */
    size_t word_max;            /* a word up to this length is not cut, even if it is longer than a line */
    bool bare;                  /* its further lines are not indented */
    bool veiled;                /* what lies behind its words is faint */
};
/* In as many lines as it takes. */
void diagram_write(struct diagram_pen *pen, const char *class, struct span text);
/* All that is said of a row, from `y` down; without `out` it is only measured. Returns the pen behind it. */
struct diagram_pen diagram_caption(struct diagram *diagram, uint32_t row, double y, FILE *out);
/* Bytes are not characters. */
size_t diagram_characters(struct span text);

/* ---- diagram_spots.c ---- */

/* Moves the captions of a story's part, and bends its arrows, so that few arrows run through words. */
void diagram_find_spots(struct diagram *diagram);
/* The lines of text in the part that the curve runs through. */
uint32_t diagram_count_crossed(const struct diagram *diagram, const struct diagram_curve *curve);
/* Of the first line of a row's caption. */
double diagram_baseline(const struct diagram_row *row);

/* ---- diagram_layers.c ---- */

/* Of a story's block diagram; 0: it has none. */
double diagram_layers_width(struct span layers);
/* Returns where it ends. Without `out` it only measures. */
double diagram_draw_layers(FILE *out, struct span layers, double left, double top);

/* ---- diagram_clocks.c ---- */

/* After the rows are chosen. False: no memory. */
bool diagram_find_clocks(struct diagram *diagram);
void diagram_free_clocks(struct diagram *diagram);
/* The timestamp of the message that the row receives, and its own; nothing where no clocks are wanted. */
void diagram_write_clocks(struct diagram *diagram, uint32_t row, struct diagram_pen *pen);

/* ---- diagram_marks.c, diagram_arrows.c and diagram_recovery.c: draw one part ---- */

void diagram_draw_spans(struct diagram *diagram);
void diagram_draw_lines(struct diagram *diagram);
/* Makes room for `curves`. False: no memory. */
bool diagram_reserve_curves(struct diagram *diagram);
/* Adds the part's arrows to `curves`. */
void diagram_route_arrows(struct diagram *diagram);
/* Bends those that run through words, where that helps. */
void diagram_bend_arrows(struct diagram *diagram);
void diagram_draw_arrows(struct diagram *diagram);
void diagram_draw_rows(struct diagram *diagram);
/* Work that is undone, and the line through checkpoints, go behind the arrows; the checkpoints before them. */
void diagram_draw_rollbacks(struct diagram *diagram);
void diagram_draw_checkpoints(struct diagram *diagram);
/* Whether it was sent before its sender recorded its state, and received after its receiver did. */
bool diagram_crosses_cut(const struct diagram *diagram, const struct trace_arrow *arrow);
/* Whether it has such a line, which must not be cut into parts. */
bool diagram_has_rollbacks(const struct diagram *diagram);

#endif
