/* The commands that a scenario gives with the word `lockstep`: each runs as a process of its own. A script reaches no
 * file through them. What they printed is kept, so that a script that is run again for its pictures runs none twice. */
#ifndef LOCKSTEP_CLI_SCENARIO_COMMANDS_H
#define LOCKSTEP_CLI_SCENARIO_COMMANDS_H

#include <stdbool.h>
#include <stdio.h>

#include "lab/scenario/scenario.h"

enum { SCENARIO_COMMANDS_MAX = 64 };

/* All zeros but `plots` at first. */
struct scenario_commands {
    bool plots; /* measurements also draw */
    char *plot; /* the first that was drawn, as SVG; or NULL */
    struct scenario_command {
        char *line, *input, *output;
        int status;
    } given[SCENARIO_COMMANDS_MAX];
    uint32_t count;
    char why[400];
};

struct scenario_tools scenario_commands_tools(struct scenario_commands *commands);
void scenario_commands_free(struct scenario_commands *commands);

#endif
