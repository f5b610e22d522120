/* What a server's node has in common with one that a tool opens on a copy of a data directory. */
#ifndef LOCKSTEP_HOST_REAL_HOST_NODE_H
#define LOCKSTEP_HOST_REAL_HOST_NODE_H

#include "node/node.h"

/* A heap of that size, or of half of the address space that is left where that is limited (ulimit -v). NULL: there is
 * none. */
struct heap *host_make_heap(size_t size);
/* The same without huge pages. */
struct heap *host_make_sparse_heap(size_t size);

uint64_t host_draw_seed(void);

/* The group `default`, with the usual tuning. `members` is borrowed. */
struct group_spec host_first_group(const struct protocol *protocol, uint32_t self, const uint32_t *members,
                                   uint32_t member_count, uint32_t k);
/* The options of a node with that first group, in the cluster that has this tag and name. It gives the group the keys
 * of its hashes. All arguments are borrowed, and `peers` gets the other members. */
void host_node_options(struct node_options *out, struct group_spec *first, uint64_t tag, const char *name,
                       struct disk *disk, uint32_t *peers);

#endif
