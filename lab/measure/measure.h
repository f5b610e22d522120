/* Measurements of protocols, most in the light host, beside theory: what `lockstep measure` offers. To add one, write
 * its file in this folder and one line in measure.c. */
#ifndef LOCKSTEP_LAB_MEASURE_MEASURE_H
#define LOCKSTEP_LAB_MEASURE_MEASURE_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

struct sketch;
struct wav;

enum { MEASURE_LIST_MAX = 32, MEASURE_BUFFER_MS = 12 };

/* Numbers that the user has given. None: the measurement takes its own example. */
struct measure_list {
    uint32_t count, values[MEASURE_LIST_MAX];
};

struct measure_options {
    uint64_t seed;
    bool quick;    /* small sizes, for a second or two */
    bool brief;    /* with `quick`: a few rows of the first table, where even that takes long */
    bool markdown; /* of the tables */
    FILE *tables;
    FILE *plot;     /* SVG; NULL: none is wanted */
    FILE *progress; /* a terminal; NULL: silence */

    const struct wav *sound; /* that `stream` sends; NULL: a tone */
    const char *folder;      /* that exists, for the files of `stream`; NULL: none are wanted */

    const char *word;           /* the bits that `secded` encodes; NULL: its own */
    struct measure_list flip;   /* bits of that word */
    struct measure_list lose;   /* disks of `raid`, packets of `playout` */
    struct measure_list delays; /* of the packets of `playout`, in milliseconds */
    uint32_t buffer_ms;         /* of its jitter buffer */
};

struct measurement {
    const char *name, *summary;
    /* NULL, or a sentence about what went wrong: a figure that is too far from theory, for one. */
    const char *(*run)(const struct measure_options *options);
};

/* Ends with NULL. */
extern const struct measurement *const measurements[];

/* Replaces the line of progress; "%s" with "" clears it, as before a table. */
void measure_progress(const struct measure_options *options, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

bool measure_list_within(const struct measure_list *list, uint32_t least, uint32_t most);
/* Has `draw` print an example and fill an empty sketch, which becomes the plot if one is wanted. Returns what a
 * measurement's `run` does, as `draw` must. */
const char *measure_sketch(const struct measure_options *options, const char *title,
                           const char *(*draw)(const struct measure_options *options, struct sketch *sketch));

/* The mean of independent trials. All zeros: there were none. */
struct mean {
    uint64_t count;
    double value, squares;
};
void mean_add(struct mean *mean, double trial);
/* Its standard error, as a part of it: 0.02 is 2 %. 0 where all trials gave the same; infinite before the second. */
double mean_error(const struct mean *mean);

/* Can chance explain that this share of the trials had an outcome whose probability is `expected`? */
bool measure_share_fits(double found, double expected, uint64_t trials);

#endif
