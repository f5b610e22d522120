/* A node's figures, and what it finds by them, in Prometheus' text format. */
#ifndef LOCKSTEP_CLI_WATCH_METRICS_H
#define LOCKSTEP_CLI_WATCH_METRICS_H

#include <stdio.h>

#include "admin/figures.h"

void metrics_write(FILE *out, const json_t *figures, const json_t *findings);

#endif
