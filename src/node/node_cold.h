/* Fetching cold values before the command that needs them, which would otherwise make the whole node wait for the disk
 * (node/cold/cold_fetch.c). No result depends on it. */
#ifndef LOCKSTEP_NODE_NODE_COLD_H
#define LOCKSTEP_NODE_NODE_COLD_H

#include "contract/command.h"

struct node;

/* False for all of a node's life, if it keeps all values in memory. */
bool node_may_have_cold(const struct node *node);
bool node_has_cold(const struct node *node);

struct node_fetching {
    uint64_t awaited; /* one of the places that are being read for the command; 0: it need not wait */
    bool has_begun;   /* any read, in this call */
};
/* Ask again when the awaited read has ended. Without `may_begin`, it only looks for reads that are under way. */
struct node_fetching node_fetch(struct node *node, uint32_t group, const struct command *command, bool may_begin);
bool node_is_fetching(const struct node *node, uint64_t place);

#endif
