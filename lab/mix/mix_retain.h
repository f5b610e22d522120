/* Publishes retained messages at a node without a client, and without hearing the answer. */
#ifndef LOCKSTEP_LAB_MIX_MIX_RETAIN_H
#define LOCKSTEP_LAB_MIX_MIX_RETAIN_H

#include "node/node.h"

/* The topics are `prefix` and a number from `first` to `last`. An empty payload removes them. `tie` is a cookie that is
 * never used again; it names a link of its own, which ends behind these messages. */
struct retaining {
    uint64_t tie;
    const char *prefix;
    uint32_t first, last;
    struct span payload;
};

/* The node is a member of that group of the broker. Nothing happens if it has no room for requests. */
void mix_retain(struct node *node, uint32_t group, struct heap *heap, const struct retaining *retaining);

#endif
