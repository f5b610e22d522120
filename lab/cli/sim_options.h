/* The options of `lockstep sim`. */
#ifndef LOCKSTEP_CLI_SIM_OPTIONS_H
#define LOCKSTEP_CLI_SIM_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "lab/cli/pictures.h"
#include "lab/cli/sim_history.h"
#include "lab/search/campaign.h"

enum { SIM_REPLAY_SIZE = 600 };

struct sim_options {
    struct campaign_options campaign;
    char replay[SIM_REPLAY_SIZE]; /* the command without its seeds, for reports */
    const char *shrink_path;      /* --shrink, or NULL */
    struct sim_history history;   /* --history */
    struct pictures pictures;     /* --trace, --diagram, --html, --shiviz */
    const char *shaping;          /* an option that was given and that --features decides by itself, or NULL */
    uint32_t claimed;             /* enum world_fault: what `--faults all` means */
    struct {
        bool seeds, time, dead;
        bool nodes; /* or an option that was checked against their number */
    } given;        /* which of these the command has */
};

/* Reads the arguments, which are borrowed; a mistake ends the process. */
void sim_options_read(struct sim_options *options, int argc, char **argv);
int sim_run(int argc, char **argv);

#endif
