/* Writes entries of figure_table.h into a buffer, as JSON or as lines of INFO. Each is written under the last name of
 * its path. What does not fit because the heap is full is missing.
 *
 * The writer has no state, so each part of a node can add its members to one object. A value gets a comma before it
 * unless the buffer ends with an opening bracket. */
#ifndef LOCKSTEP_ACCESS_FIGURE_WRITER_H
#define LOCKSTEP_ACCESS_FIGURE_WRITER_H

#include "access/figure_table.h"
#include "base/buffer.h"
#include "base/durations.h"

/* Appends a member to an object. The value is a whole number, a truth, a string (NULL counts as "") or a span. Bytes
 * that are not UTF-8 become U+FFFD. */
#define figure_put(out, path, value) FIGURE_WRITER(value)(out, FIGURE_AS(FIGURE_KINDS_OF(value), path), value)
/* Appends the line "name:number" of INFO. */
#define figure_put_line(out, path, value) figure_write_line(out, FIGURE_AS(FIGURE_NUMBER, path), (int64_t)(value))
/* Appends a number as a text of hexadecimal digits. */
#define figure_put_hex(out, path, value) figure_write_hex(out, FIGURE_AS(FIGURE_TEXT, path), value)
#define figure_put_ids(out, path, ids, count) figure_write_ids(out, FIGURE_AS(FIGURE_LIST, path), ids, count)
#define figure_put_durations(out, path, durations, now_ns)                                                             \
    figure_write_durations(out, FIGURE_AS(FIGURE_HISTOGRAM, path), durations, now_ns)

/* Each puts brackets around what the statement behind it writes, which must not leave it by break or return.
 * FIGURES_IN writes a list or an object, and FIGURES_IF_ANY leaves it out if it is empty. FIGURES_OBJECT writes an
 * object without a name: an element of a list, or all that the buffer holds. */
#define FIGURES_IN(out, path) FIGURES_UNDER (out, FIGURE_AS(FIGURE_LIST | FIGURE_OBJECT, path))
#define FIGURES_IF_ANY(out, path) FIGURES_UNTIL_CLOSED(figures_open(out, FIGURE_AS(FIGURE_LIST, path)), false)
#define FIGURES_OBJECT(out) FIGURES_UNTIL_CLOSED(figures_open(out, (struct figure){NULL, FIGURE_OBJECT}), true)

/* Begins a member whose name is not in the table, such as a route's. Its value follows, and has no name. */
void figure_write_key(struct buffer *out, struct span name);
/* A number without a name. */
void figure_write_element(struct buffer *out, uint64_t value);

/* For a figure that is chosen at run time. A path of NULL stands for no name. */
#define FIGURES_UNDER(out, figure) FIGURES_UNTIL_CLOSED(figures_open(out, figure), true)
void figure_write_signed(struct buffer *out, struct figure figure, int64_t value);
void figure_write_unsigned(struct buffer *out, struct figure figure, uint64_t value);
void figure_write_span(struct buffer *out, struct figure figure, struct span text);
void figure_write_string(struct buffer *out, struct figure figure, const char *text);
void figure_write_hex(struct buffer *out, struct figure figure, uint64_t value);
void figure_write_line(struct buffer *out, struct figure figure, int64_t value);
void figure_write_ids(struct buffer *out, struct figure figure, const uint32_t *ids, uint32_t count);
void figure_write_durations(struct buffer *out, struct figure figure, const struct durations *durations,
                            int64_t now_ns);

struct figures_bracket {
    struct buffer *out; /* NULL once it is closed */
    size_t before, inside;
    bool is_list;
};
struct figures_bracket figures_open(struct buffer *out, struct figure figure);
void figures_close(struct figures_bracket *bracket, bool keep_empty);

/* clang-format off */
#define FIGURE_WRITER(value)                                                                                           \
    _Generic(value, char *: figure_write_string, const char *: figure_write_string, struct span: figure_write_span,    \
             unsigned long: figure_write_unsigned, unsigned long long: figure_write_unsigned,                          \
             default: figure_write_signed)
#define FIGURE_KINDS_OF(value)                                                                                         \
    _Generic(value, char *: FIGURE_TEXT, const char *: FIGURE_TEXT, struct span: FIGURE_TEXT,                          \
             default: FIGURE_NUMBER | FIGURE_TRUTH)
#define FIGURES_UNTIL_CLOSED(opened, keep_empty) FIGURES_IN_LINE(__LINE__, opened, keep_empty)
#define FIGURES_IN_LINE(line, ...) FIGURES_LOOP(line, __VA_ARGS__)
#define FIGURES_LOOP(line, opened, keep_empty)                                                                         \
    for (struct figures_bracket bracket_##line = opened; bracket_##line.out != NULL;                                   \
         figures_close(&bracket_##line, keep_empty))
/* clang-format on */

#endif
