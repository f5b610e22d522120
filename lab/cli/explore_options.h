/* The options of `lockstep explore`. */
#ifndef LOCKSTEP_CLI_EXPLORE_OPTIONS_H
#define LOCKSTEP_CLI_EXPLORE_OPTIONS_H

#include "lab/cli/explore_pictures.h"
#include "lab/explore/explore.h"
#include "lab/search/deviations.h"

struct explore_options {
    struct explore_config config; /* the usual one of its protocol where nothing else is said */
    struct pictures pictures;
    struct deviations_bounds deviations;
    /* An option that was given, and is only for cores alone, for any plot, or for that plot. */
    const char *of_cores, *of_plots, *of_plot;
    const struct plot *needed;
};

/* Reads the arguments, which are borrowed; a mistake ends the process. */
void explore_options_read(struct explore_options *out, int argc, char **argv);
int explore_main(int argc, char **argv);
int explore_deviations(struct explore_options *options);

#endif
