/* Figures that are no space-time diagrams: the state machines of the commit protocols, and the table of cooperative
 * termination. They are drawn from the tables that members run on (lessons/commit/commit_machine.h), and what none of
 * the runs did is pale. A scenario asks for one with `picture { figure = NAME }`. One more figure is the circuit. */
#ifndef LOCKSTEP_LAB_DIAGRAM_DIAGRAM_FIGURE_H
#define LOCKSTEP_LAB_DIAGRAM_DIAGRAM_FIGURE_H

#include <stdio.h>

#include "base/bytes.h"

#define DIAGRAM_FIGURE_NAMES "two-phase-commit, three-phase-commit, termination or tmr-circuit"

struct diagram;

struct diagram_figure {
    const char *name;
    double width;
    /* Draws it from `top` down, with the classes of a diagram's style, and returns where it ends. */
    double (*draw)(FILE *out, double top, const struct diagram *runs, uint32_t count);
};

/* diagram_circuit.c: the `draw` of tmr-circuit. */
enum { DIAGRAM_CIRCUIT_WIDTH = 1010 };
double diagram_draw_circuits(FILE *out, double top, const struct diagram *runs, uint32_t count);

/* Static, or NULL. */
const struct diagram_figure *diagram_figure_find(struct span name);

#endif
