/* Which prefixes does the first split keep together? Those that the nodes have seen scripts use
 * (front/resp/shards/shard_usage.h), unless they hold more than one shard's share of the data. */
#ifndef LOCKSTEP_CLI_SHARDS_PREFIX_PLAN_H
#define LOCKSTEP_CLI_SHARDS_PREFIX_PLAN_H

#include <stdio.h>

#include "tools/shards/shard_client.h"

/* A new array of {prefix, script_runs, together, why}, for a split into that many shards. It is empty if the cluster
 * has shards already. If the nodes cannot be asked, one entry with the prefix "" says why. */
json_t *prefix_plan_make(const struct shard_client *client, uint32_t shards);
/* Asks the cluster to keep the chosen prefixes together, and corrects the plan where that is refused. */
void prefix_plan_carry_out(const struct shard_client *client, json_t *plan);
void prefix_plan_print(FILE *out, const json_t *plan, bool is_dry);

/* A new object {prefix, keys, bytes, all_bytes}; or NULL, after it has said why on standard error. */
json_t *prefix_size_of(const struct shard_client *client, const char *prefix);

#endif
