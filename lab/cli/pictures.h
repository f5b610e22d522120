/* The options of traces and pictures, the same for every subcommand that runs something: --trace, --diagram, --html,
 * --shiviz, and those that say what a diagram shows.
 *
 *     struct pictures pictures = {0};
 *     … the options are read (picture_options.h) …
 *     struct world_tracer tracer; it points to `pictures`, which must stay where it is
 *     pictures_begin("sim", &pictures, "lockstep sim raft --seed 7", "raft", &tracer);  before the run
 *     … the run, with the tracer …
 *     pictures_end("sim", &pictures);                                                   after it
 */
#ifndef LOCKSTEP_CLI_PICTURES_H
#define LOCKSTEP_CLI_PICTURES_H

#include <stdbool.h>
#include <stdio.h>

#include "trace/diagram/diagram.h"
#include "trace/trace.h"
#include "lab/trace/trace_text.h"

struct pictures {
    const char *trace_path; /* FILE.jsonl: stored; else text, written as the run goes */
    const char *diagram_path, *html_path, *shiviz_path;
    /* Of a site: each run of the diagram gets a page STEM-N.html, from 1, whose script is DIAGRAM_SCRIPT beside it. */
    const char *pages_stem;
    struct diagram_options diagram;
    bool is_filled_by_items; /* the run adds to `trace` itself, and tells no tracer */
    struct heap *heap; /* NULL: nothing is wanted */
    struct trace trace;
    struct trace others[DIAGRAM_RUNS_MAX]; /* of a scenario: more runs, for the diagram alone */
    struct trace *runs[DIAGRAM_RUNS_MAX];  /* that the diagram shows, in their order; none: it shows `trace` */
    uint32_t run_count;
    struct trace_text text;
    struct world_tracer tracers[2]; /* what the tracer of the run tells on to */
};

/* Reads --from or --to. CLI_OK, or CLI_USAGE after a message. `who` is the subcommand, for messages. */
int pictures_window(const char *who, struct pictures *pictures, const char *name, const char *value);
/* Whether anything is to be written: then there can be one run only. */
bool pictures_wanted(const struct pictures *pictures);
/* Warns if the diagram's name ends like that of another format, such as x.png. `path` may be NULL. */
void pictures_warn_of_ending(const char *who, const char *path);

/* Checks that the files can be written and gives the tracer for the run, an empty one when nothing is wanted. `title`
 * stands above the pictures: the command that makes the run again. CLI_OK, or CLI_FAILED after a message. */
int pictures_begin(const char *who, struct pictures *pictures, const char *title, const char *protocol,
                   struct world_tracer *tracer);
/* Adds a run to the diagram: the `main` one, which the tracer of pictures_begin hears, or another, for which this gives
 * the tracer. At most DIAGRAM_RUNS_MAX. */
struct world_tracer pictures_add_run(struct pictures *pictures, bool main);
/* Writes the files, and frees everything. CLI_OK, or CLI_FAILED after a message. */
int pictures_end(const char *who, struct pictures *pictures);

/* The same for a trace that is there already; it is finished here. */
int pictures_draw(const char *who, const struct pictures *pictures, struct trace *trace);

#endif
