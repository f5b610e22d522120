/* The figures of a shard as people are shown them (how they are kept: balance/balance_totals.c). */
#ifndef LOCKSTEP_NODE_NODE_TOTALS_H
#define LOCKSTEP_NODE_NODE_TOTALS_H

#include <stdbool.h>
#include <stdint.h>

struct node;

struct shard_totals {
    bool is_measured; /* false: all else is 0 */
    bool has_keys;    /* false: `keys` may lack some that are on their way between two shards */
    uint64_t keys, bytes, commands_per_s;
};

/* Of all slots that the directory lists for that shard. During a split, those include the slots that the new shard
 * has already taken. */
struct shard_totals node_shard_totals(const struct node *node, uint32_t group);

#endif
