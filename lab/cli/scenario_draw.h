/* Runs one scenario with its commands, and writes the pictures that are wanted of it. */
#ifndef LOCKSTEP_CLI_SCENARIO_DRAW_H
#define LOCKSTEP_CLI_SCENARIO_DRAW_H

#include "lab/cli/pictures.h"
#include "lab/scenario/scenario.h"

struct scenario_drawn {
    bool began; /* false: a file could not be made, and the script was not run */
    struct scenario_report report;
    uint32_t run_count; /* that the diagram shows */
    char headings[SCENARIO_SHOWN_MAX][sizeof((struct scenario_report *)NULL)->heading];
};

/* `run` is the one that the pictures show, from 1; with 0 they are chosen. Returns CLI_OK whatever the verdict is, or
 * after a message the status of what went wrong with the pictures. */
int scenario_draw(const char *who, struct scenario_options options, struct pictures *pictures, uint32_t run,
                  struct scenario_drawn *out);

#endif
