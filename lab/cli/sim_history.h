/* `lockstep sim --history FILE`: what the clients of a run saw, for `lockstep check`. */
#ifndef LOCKSTEP_CLI_SIM_HISTORY_H
#define LOCKSTEP_CLI_SIM_HISTORY_H

#include <stdbool.h>
#include <stdio.h>

#include "lab/search/campaign.h"

struct sim_history {
    const char *path; /* NULL: none is wanted, and the functions below do nothing */
    FILE *file;
    bool written;
};

/* Opens the file before the run. CLI_OK, or CLI_FAILED after a message. */
int sim_history_begin(struct sim_history *history);
/* Writes what happened in the world, after its run. */
void sim_history_take(struct sim_history *history, const struct campaign_options *options,
                      const struct campaign_result *result, const struct world *world);
/* Closes the file. CLI_OK, or CLI_FAILED after a message. */
int sim_history_end(struct sim_history *history);

#endif
