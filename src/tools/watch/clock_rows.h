/* The nodes' clocks for people, from the figures that each node has about its own (node/node_clocks.h). */
#ifndef LOCKSTEP_CLI_WATCH_CLOCK_ROWS_H
#define LOCKSTEP_CLI_WATCH_CLOCK_ROWS_H

#include <stdio.h>

#include "admin/figures.h"

/* A table with a row for each node. */
void clock_rows_print(FILE *out, const json_t *nodes);
/* One line with the largest bound of a truechimer, or nothing if no node has one. */
void clock_summary_print(FILE *out, const json_t *nodes);

#endif
