/* The end of a run with the clients of shard_clients.h, and what must hold then.
 *
 *     SERIAL    what the clients saw is strictly serializable, and what failed has had no effect
 *     PIPELINE  also with each pipeline in its order
 *     ANSWER    each request gets an answer of its kind
 *     PROGRESS  once all has healed, everybody is answered, each split ends, and each shard drops the others' keys
 *     LEFT      no part of a transaction, letter or waiter is left
 *     SLOTS     then each shard owns the slots that the directory lists for it
 *     DIGEST    and its members are equal
 *
 * The first two are judged by deeds_judge, after the run. */
#ifndef LOCKSTEP_HOST_WORLD_SITES_SETTLING_H
#define LOCKSTEP_HOST_WORLD_SITES_SETTLING_H

#include "lab/world/sites/tasks.h"

/* Why the run cannot end yet, behind the tag of a property. UNSETTLED sets it, and is false. */
extern char unsettled[200];

#define UNSETTLED(...) (snprintf(unsettled, sizeof unsettled, __VA_ARGS__), false)

bool all_are_answered(const struct world *world);
/* NULL: its members are not at rest and equal. */
struct node *settled_member(struct world *world, const struct directory_group *group);
/* The newest that a node has. */
const struct directory *newest_directory(const struct world *world);
/* The clients have shown progress since the healing, and begin nothing new. */
bool is_over(const struct world *world);
/* Once all has healed. False: `unsettled` says why not. */
bool cluster_has_settled(struct world *world);
/* Once the cluster has settled: reads the key of the touch at a member. */
void touch_read_settled(struct world *world, struct touch *touch);
/* Adds the last value of each key to the history, and stops the world. */
void end_settled_run(struct world *world);
void shards_end_if_settled(struct world *world, int64_t patience_ns);

#endif
