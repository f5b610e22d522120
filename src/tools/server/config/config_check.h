/* --check-config: finds what would keep a node from starting, without changing a file or opening a port. */
#ifndef LOCKSTEP_CLI_CONFIG_CHECK_H
#define LOCKSTEP_CLI_CONFIG_CHECK_H

#include "tools/server/config/config.h"

/* Checks a configuration that could be read, prints the result, and returns the exit status. */
int config_check(const char *command, const struct config *config);

#endif
