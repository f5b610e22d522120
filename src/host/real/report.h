/* Lines for the people who run a node: time, level, one sentence.
 *
 * They go to standard error or to a function of the caller. A node must not stand still because nobody reads its log:
 * a line that standard error cannot take at once is dropped and counted, and the next one that fits says how many.
 *
 * A file that gets them beside standard error is opened for each line, so it can be rotated without a signal. */
#ifndef LOCKSTEP_HOST_REAL_REPORT_H
#define LOCKSTEP_HOST_REAL_REPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum report_level { REPORT_NOTICE, REPORT_WARNING, REPORT_ERROR };

struct report {
    void (*write)(void *context, enum report_level level, const char *sentence); /* NULL: standard error */
    void *context;
    /* Says a sentence in the words of who runs the node (host_options.word); NULL: it stays. */
    void (*word)(char *out, size_t size, const char *sentence);
    const char *file; /* NULL: none */
    uint64_t dropped, dropped_from_file;
};

/* `sentence` is a printf format; what is longer than 1 KiB is cut. A NULL report says nothing. */
__attribute__((format(printf, 3, 4))) void report(struct report *report, enum report_level level, const char *sentence,
                                                  ...);

/* Lines go to this file too; the path is borrowed, and NULL or "" is none. False, with a sentence in `why`: it cannot
 * be written. */
bool report_to_file(struct report *report, const char *path, char *why, size_t why_size);

const char *report_level_name(enum report_level level);

#endif
