/* Commands without keys, where several groups have keys.
 *
 * A node's directory lags behind the shards. So each shard says with its answer which keys it had at that moment, and
 * the errand goes on until every key has been covered exactly once. `default` also names the newest group with a
 * prefix, so none of those is missed either.
 *
 *     all_shards.c       that errand
 *     shard_cover.c      its gaps and overlaps
 *     shard_scan.c       SCAN
 *     join.c             from the answers of all to one
 *     shard_figures.c    INFO keyspace and DEBUG DIGEST
 *     shard_scripts.c    EVALSHA and SCRIPT EXISTS of a script that only some shards have seen */
#ifndef LOCKSTEP_FRONT_SHARDS_ALL_SHARDS_H
#define LOCKSTEP_FRONT_SHARDS_ALL_SHARDS_H

#include "front/resp/core/front_errand.h"
#include "front/resp/core/shard_wrap.h"
#include "node/node_shards.h"

/* This is true from the moment at which the first split is reserved, since `default` may lose its keys at any time. */
static inline bool front_has_shards(const struct front *front)
{
    return node_directory(front->node)->shard_count > 0;
}

/* Like errand_begin, to `default` and all listed shards, and on request to the prefix groups that can be reached. In
 * cluster mode some commands cover only the node's share of the slots (cluster_keep_share). */
bool all_shards_begin(struct connection *connection, bool with_prefix_groups);
/* Like errand_ask. When `then` is called, either a part has an error, or the parts cover each key once. */
enum front_outcome all_shards_ask(struct front_call *call, bool read, front_control *then);
/* The same for a change that clients read back from `default` alone. That group gets it last, so it never shows what a
 * shard has missed. If another group fails, the errand loses its part for `default`. Each part must have an answer. */
enum front_outcome all_shards_change_default_last(struct front_call *call, front_control *then);
/* Has `default` try the errand's FUNCTION LOAD without storing it. A library that runs out of its budget is refused
 * then, and does not stall each node for as many budgets as it has shards. Otherwise `then` goes on. */
enum front_outcome all_shards_try_library(struct front_call *call, front_control *then);
/* Like all_shards_ask, for the SCAN in errand.command. `then` finds the joined reply in front.value. An error is
 * answered without it. */
enum front_outcome all_shards_scan(struct front_call *call, front_control *then);
/* Turns an errand to the shards that have keys in those slots. Its reads cover exactly the keys of those slots.
 * False: no memory. */
bool all_shards_address(struct connection *connection, struct shard_area area);

/* Is it an INFO keyspace or a DEBUG DIGEST that this node cannot answer from its own copies? */
bool shard_figures_are_wanted(const struct front_call *call);
front_control shard_figures;

/* Is it an EVALSHA, alone or wrapped, whose shard may lack the script? */
bool shard_script_may_be_missing(const struct front_call *call);
/* Answers a SCRIPT EXISTS, to which no part of the errand has replied with an error. */
front_control shard_scripts_exist;
/* After SCRIPT FLUSH. */
void shard_scripts_forget(struct front *front);
/* Loads the script into all groups if any has it, and goes on with `then`. */
enum front_outcome shard_script_spread(struct front_call *call, front_control *then);

#endif
