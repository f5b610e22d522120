/* The shards of a cluster, as `status`, `top` and the dashboard show them. */
#ifndef LOCKSTEP_CLI_WATCH_SHARD_ROWS_H
#define LOCKSTEP_CLI_WATCH_SHARD_ROWS_H

#include <stdio.h>

#include "admin/figures.h"

/* A new array with a row for each shard, in the order of slots. It is empty if the cluster has no shards. */
json_t *shard_rows_of(const json_t *nodes);
/* A new object: whether balancing is `automatic`, and the `nodes` with their zone, state, bytes and capacity. */
json_t *shard_balancer_of(const json_t *nodes);
/* As a table, after an empty line. Nothing is printed if there are no rows. */
void shard_rows_print(FILE *out, const json_t *rows, size_t rows_max);
/* The shards as the node with the newest directory lists them, borrowed; NULL without shards. */
const json_t *shards_listed(const json_t *nodes);

#endif
