/* The log of a node: lines with a time, a level and one sentence, as text or as JSON.
 *
 * They go to standard error or to a function of the caller. A node must not stand still because nobody reads its log:
 * a line that standard error cannot take at once is dropped and counted, and the next one that fits says how many.
 *
 * A sentence may hold any bytes. They are escaped here (base/escape.h), so no caller can forge a line by accident.
 *
 * A file that gets them beside standard error is opened for each line, so it can be rotated without a signal. */
#ifndef LOCKSTEP_HOST_REAL_REPORT_H
#define LOCKSTEP_HOST_REAL_REPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "front/resp/log/log_settings.h"

/* From REPORT_NOTICE on, the numbers are those of enum lockstep_log_level. */
enum report_level { REPORT_VERBOSE = -1, REPORT_NOTICE, REPORT_WARNING, REPORT_ERROR };

struct report {
    /* NULL: standard error. It gets verbose lines as notices. */
    void (*write)(void *context, enum report_level level, const char *sentence);
    void *context;
    /* Says a sentence in the words of who runs the node (host_options.word); NULL: it stays. */
    void (*word)(char *out, size_t size, const char *sentence);
    const char *file; /* NULL: none */
    struct log_settings settings;
    uint32_t node; /* for lines of JSON; 0: not known */
    uint64_t dropped, dropped_from_file;
};

/* A member of a line of JSON, for programs that would otherwise have to parse the sentence. */
struct report_field {
    const char *name; /* NULL ends a list */
    const char *text; /* NULL: the value is `number` */
    uint64_t number;
};
#define REPORT_FIELDS(...) ((const struct report_field[]){__VA_ARGS__, {0}})

/* `sentence` is a printf format; what is longer than 1 KiB is cut. A NULL report says nothing. */
__attribute__((format(printf, 3, 4))) void report(struct report *report, enum report_level level, const char *sentence,
                                                  ...);
/* The same with a list of fields. The sentence is not reworded, since it may quote a client. */
__attribute__((format(printf, 4, 5))) void report_event(struct report *report, enum report_level level,
                                                        const struct report_field *fields, const char *sentence, ...);

/* Lines go to this file too; the path is borrowed, and NULL or "" is none. False, with a sentence in `why`: it cannot
 * be written. */
bool report_to_file(struct report *report, const char *path, char *why, size_t why_size);

const char *report_level_name(enum report_level level);

#endif
