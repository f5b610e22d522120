/* Space-time diagrams of finished traces.
 *
 * A member is a vertical line, time runs down, and a message is an arrow from where it was sent to where it was
 * received (Lamport, "Time, clocks, and the ordering of events in a distributed system", CACM 21(7), 1978). What
 * happened one after the other stands one below the other: distances are not to scale, or nothing could be read, but
 * longer pauses leave more room. Down, paused and cut show as lanes, a broken property as a bar across all lines.
 *
 * Steps that neither receive, send, answer nor note anything are left out, and so are first starts. What different
 * members do at the same instant stands side by side, unless one caused the other.
 *
 * A scenario's run is drawn as a lesson, for a slide (diagram_story.c). Any other run, and one of which rows or a
 * window are asked for, is drawn for debugging, with the fields of its messages. There heartbeats are left out
 * (diagram_routine.c) unless rows or a window are given and all fits. A long scenario is folded (diagram_fold.c). */
#ifndef LOCKSTEP_LAB_DIAGRAM_H
#define LOCKSTEP_LAB_DIAGRAM_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "trace/trace.h"

enum {
    DIAGRAM_ROWS_DEFAULT = 150,
    DIAGRAM_ROWS_MAX = 2000, /* of one SVG */
    DIAGRAM_LINES_MAX = 24,
    DIAGRAM_RUNS_MAX = 8, /* of one SVG */
};

struct diagram_options {
    bool window;              /* `from_ns` and `to_ns` are given; else the picture ends at the first violation, or
                                 begins with the trace where there is none */
    int64_t from_ns, to_ns;
    uint32_t rows;            /* at most; 0: DIAGRAM_ROWS_DEFAULT, or DIAGRAM_ROWS_MAX with a window */
    bool vectors, lamport;    /* vector timestamps, and Lamport times, at each event */
    const char *hide;         /* names of messages that are left out, separated by commas; NULL: none */
    uint32_t runs;            /* that the scenario has, drawn or not; 0: not known */
};

enum diagram_result { DIAGRAM_OK, DIAGRAM_NO_MEMORY, DIAGRAM_NOT_WRITTEN };

/* A picture for documents: one SVG without scripts, fonts or links, for light and dark pages. */
enum diagram_result diagram_write_svg(const struct trace *trace, const struct diagram_options *options, FILE *out);

/* The same of 1 to DIAGRAM_RUNS_MAX runs of one scenario, each under its heading. The title is that of the first. */
enum diagram_result diagram_write_runs(const struct trace *const *traces, uint32_t count,
                                       const struct diagram_options *options, FILE *out);

/* A page to explore the whole trace in: one HTML file that needs no network. */
enum diagram_result diagram_write_html(const struct trace *trace, FILE *out);

/* The same for a folder of many pages, which share the script: it is the file DIAGRAM_SCRIPT beside them. */
#define DIAGRAM_SCRIPT "viewer.js"
enum diagram_result diagram_write_page(const struct trace *trace, FILE *out);
void diagram_write_script(FILE *out);

/* Lines of text under a title, as an SVG in the diagrams' style. A line that begins with "$ " is a command. */
void diagram_write_lines(const char *title, const char *lines, FILE *out);

/* Text within SVG or HTML, also within an attribute in double quotes. */
void diagram_text(FILE *out, struct span text);

#endif
