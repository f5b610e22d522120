/* What the files of `lockstep measure stream` share. The models are in lab/media/. */
#ifndef LOCKSTEP_LAB_MEASURE_STREAM_H
#define LOCKSTEP_LAB_MEASURE_STREAM_H

#include "base/random.h"
#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "lab/media/frames.h"
#include "lab/media/wav.h"

/* The lines that all plots have. */
#define STREAM_WITHOUT "without the remedy"
#define STREAM_WITH "with the remedy"

enum { STREAM_TRIALS = 20 };

/* A table comes from trials of its own, so that a short sound does not make it less exact. */
struct stream_bench {
    const struct measure_options *options;
    const struct wav *sound;
    struct frames frames; /* for one trial, of 8 bytes each */
    struct random random;
    struct table table;
    struct plot *plot;
    bool agrees, has_memory;
};

struct remedy {
    const char *name;    /* also of its files */
    const char *ways[2]; /* how the sound is sent without it and with it */
    /* Prints a paragraph, and fills the bench's table and plot. */
    void (*measure)(struct stream_bench *bench);
    /* A remedy has one of these two. False: there is no memory. */
    bool (*send)(struct frames *frames, bool remedied, struct random *random);
    bool (*hear)(const struct wav *sound, bool remedied, struct wav *out);
};

extern const struct remedy bucket_remedy, priority_remedy, buffer_remedy, interleaving_remedy, parity_remedy,
    substreams_remedy;

/* Notes if a figure and its theory differ by more than chance and `slack` explain. Draws both, unless `line` is NULL.
 */
void stream_compare(struct stream_bench *bench, const char *line, double x, const struct mean *found, double theory,
                    double slack);
/* In percent. */
double stream_loss(const struct frames *frames);
/* Prints the table, and empties it. */
void stream_table(struct stream_bench *bench);

#endif
