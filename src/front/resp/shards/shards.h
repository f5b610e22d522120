/* The commands with which operators place shards (node/node_balance.h).
 *
 *     shard_list.c    SHARD.LIST, SHARD.STATUS and the dry run, which answer from what this node knows
 *     shard_change.c  the others, which check a request and store it as a goal
 *     shard_ranges.c  those of them that split, merge, or keep a prefix together */
#ifndef LOCKSTEP_FRONT_SHARDS_SHARDS_H
#define LOCKSTEP_FRONT_SHARDS_SHARDS_H

#include "front/resp/core/front_internal.h"
#include "node/node_balance.h"

/* Executes any of them. */
front_control front_shard;
/* While the group's OK to one of them is heard: the reply that replaces it if the request was not stored, or NULL. */
const char *shard_objection(struct front *front);

struct shard_setting {
    const char *name;
    enum balance_setting setting;
    uint64_t min, max;
};
/* Ends with a NULL name. */
extern const struct shard_setting shard_settings[];

/* The shards that own slots, in the order of those, and then the shards of prefixes. `default` (0) is among them during
 * the first split. Returns their count. */
uint32_t shards_in_order(const struct directory *directory, uint32_t out[DIRECTORY_GROUPS_MAX + 1]);
/* The word for a shard in lists. `moves`: other members are planned. */
const char *shard_state(const struct node *node, const struct shard_standard *standard, uint32_t group, bool moves);
void shard_reply_list(struct front *front, const struct placement_cluster *cluster, struct buffer *out);
/* These three change `cluster`. False: no memory. */
bool shard_reply_status(struct front *front, struct placement_cluster *cluster, struct buffer *out);
bool shard_reply_steps(struct front *front, struct placement_cluster *cluster, struct buffer *out);
bool shard_reply_dry_run(struct front *front, struct placement_cluster *cluster, struct buffer *out);

#endif
