/* lockstep sim --bin: sim_program.c reads the options, and sim_program_runs.c makes the runs that they ask for. */
#ifndef LOCKSTEP_CLI_SIM_PROGRAM_H
#define LOCKSTEP_CLI_SIM_PROGRAM_H

#include "lab/cli/pictures.h"
#include "lab/program/program.h"

struct program_arguments {
    struct program_options program;
    const char *path, *history_path, *scenario_path, *shrink_path;
    const char *command[2]; /* that repeats a run, for a shell: what stands before its seed, and after */
    uint64_t seeds[2];
    uint32_t test_count; /* 0: not given */
    struct pictures pictures;
};

/* Fills in `command`, before the options are read. */
void sim_program_remember(struct program_arguments *arguments, int argc, char **argv);
int sim_program_run(struct program_arguments *arguments);

#endif
