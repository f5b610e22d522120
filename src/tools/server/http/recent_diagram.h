/* The space-time diagram of a group's last minutes, from the journals of its nodes. */
#ifndef LOCKSTEP_CLI_WATCH_RECENT_DIAGRAM_H
#define LOCKSTEP_CLI_WATCH_RECENT_DIAGRAM_H

#include <stdio.h>

#include "tools/watch/survey.h"

enum { RECENT_HEAP_MIB = 256 };

/* Writes the page, of fewer seconds where all do not fit. 0, or with a sentence: ERROR_NOT_FOUND (no such group),
 * ERROR_PERMISSION, ERROR_NO_MEMORY, or another error when no node gives its journal. */
int recent_diagram_write(FILE *out, const struct cluster_login *login, const json_t *nodes, const char *group,
                         uint32_t seconds, char why[CLUSTER_WHY_SIZE]);

#endif
