/* The process in which a command of a scenario runs. In a browser it is another instance of the module
 * (lab/browser/process.c). */
#ifndef LOCKSTEP_CLI_SCENARIO_PROCESS_H
#define LOCKSTEP_CLI_SCENARIO_PROCESS_H

#include <stdio.h>

enum { SCENARIO_PROCESS_WORDS_MAX = 32 }; /* behind the program's name */

/* Runs this program with `argv`, which ends with NULL. Its standard output and error both go to `output`. Unless `plot`
 * is NULL, it is told to write its --plot there. Returns the exit status as a shell has it, or -1 with errno set. */
int scenario_process_run(char *const *argv, FILE *input, FILE *output, FILE *plot);

#endif
