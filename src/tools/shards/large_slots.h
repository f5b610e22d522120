/* The slots that may be too large to move. A slot is never divided, and its keys are in both shards while it moves. So
 * a node that hosts the giver and the receiver needs room for them twice. */
#ifndef LOCKSTEP_CLI_SHARDS_LARGE_SLOTS_H
#define LOCKSTEP_CLI_SHARDS_LARGE_SLOTS_H

#include <stdio.h>

#include "tools/shards/shard_client.h"

/* Returns a list, which the caller frees. An entry has the `slot` and its `bytes`, its largest `key` and that key's
 * `key_bytes`, and the `room` of the fullest node. With `stops_split`, a first split is sure to fail there.
 * The keys are measured only if the nodes are so full that a slot could be too large. If that fails, the list is empty,
 * and standard error says why. */
json_t *large_slots_find(const struct shard_client *client);
bool large_slots_stop_split(const json_t *slots);
void large_slots_print(FILE *out, const json_t *slots);

#endif
