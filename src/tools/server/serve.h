/* What `lockstep server` and `lockstep gateway` have in common: options, limits of the process, systemd, the loop. */
#ifndef LOCKSTEP_CLI_SERVE_H
#define LOCKSTEP_CLI_SERVE_H

#include "tools/server/config/config.h"

/* Reads the options and runs it until it is told to stop. The exit status of the process. */
int serve(const struct subcommand *command, int argc, char **argv);

/* Signals that mean no end here: a terminal closes, a tool that rotates logs looks for its own. Left alone they would
 * end the process. */
void serve_ignore_signals(void);

#endif
