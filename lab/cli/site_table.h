/* The table of demands and distances that `lockstep plan placement` reads.
 *
 *     client,demand,frankfurt,virginia
 *     berlin,120,8,95
 *
 * Commas, semicolons, tabs or spaces separate the cells. The header is the first line that has a cell `demand`. */
#ifndef LOCKSTEP_CLI_SITE_TABLE_H
#define LOCKSTEP_CLI_SITE_TABLE_H

#include "lab/plan/plan_sites.h"

struct site_table {
    struct plan_sites sites;
    const char *names[PLAN_SITES_MAX]; /* of the sites */
};

/* Reads a file, or standard input for "-". The table's memory is in the heap. False: `why` says what is wrong where. */
bool site_table_read(struct site_table *out, const char *path, struct heap *heap, char *why, size_t why_size);

#endif
