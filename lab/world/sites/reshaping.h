/* An operator who keeps moving the clients' keys between shards, by transfers (node/node_transfers.h). */
#ifndef LOCKSTEP_LAB_WORLD_SITES_RESHAPING_H
#define LOCKSTEP_LAB_WORLD_SITES_RESHAPING_H

#include "node/node_transfers.h"

struct reshaping {
    uint32_t shards_max;
    uint32_t node_count;     /* a new shard gets three of the nodes from 1 up to this; 0: the giver's members */
    const char *prefixes[2]; /* that are sometimes gathered and scattered; NULL: none */
    const char *key;         /* that clients use; NULL: one of those of programs.h */
    bool merges;             /* it asks only for merges, of any shards */
    bool larger_slices;      /* tiny pieces would take minutes to carry a large value to a distant shard */
};

/* Asks that node for one transfer, which may be refused: a split, a merge, a shift of the edge between two neighbours,
 * or a step for a prefix. Its slices are small, so that it has several. Now and then it stops a transfer instead. */
void reshape(struct node *node, const struct reshaping *reshaping, uint64_t cookie);

#endif
