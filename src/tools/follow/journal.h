/* The lines that `follow` has made, in files of its directory, and the point of the cluster with which they end.
 *
 * Lines have serial numbers, and a *position* is the journal's random name with such a number. A line is printed only
 * after it is durable. So a position means the same line for ever, whenever the process is killed. */
#ifndef LOCKSTEP_TOOLS_FOLLOW_JOURNAL_H
#define LOCKSTEP_TOOLS_FOLLOW_JOURNAL_H

#include "tools/copy/state.h"

struct journal;

enum { JOURNAL_POSITION_SIZE = 32 };

/* `filter` stands for what the lines are limited to. The directory is borrowed. Lines are printed to `output`. */
struct journal *journal_open(const char *directory, uint64_t filter, int64_t keep_ns, int output);
/* False: it is empty, or has another filter. */
bool journal_stands_at(const struct journal *journal, struct position *out);
/* Forgets all lines, and takes a new name. */
void journal_reset(struct journal *journal);

/* The position of the next line. */
void journal_next_position(const struct journal *journal, char out[JOURNAL_POSITION_SIZE]);
/* It has no line break. */
void journal_add(struct journal *journal, struct span line);
/* Makes the added lines count, as the way to that point, and deletes those that are too old. */
void journal_commit(struct journal *journal, struct position position);

/* Is that text a position of any journal? */
bool journal_is_position(const char *text);
/* The lines to be printed are those behind a position, which fails if they are not all there; or those that are added
 * from now on. Before either call none are. */
void journal_print_after(struct journal *journal, const char *position);
void journal_print_new(struct journal *journal);
/* Prints those that count, and waits for the reader as long as it takes. */
void journal_print(struct journal *journal);

#endif
