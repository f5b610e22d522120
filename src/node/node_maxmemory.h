/* What a node makes of its maxmemory. */
#ifndef LOCKSTEP_NODE_NODE_MAXMEMORY_H
#define LOCKSTEP_NODE_NODE_MAXMEMORY_H

#include <stdint.h>

struct node;

struct node_maxmemory {
    uint64_t wanted; /* as node_memory was last told; 0: no limit */
    uint64_t held;   /* lower if the node has too little memory for that */
};
struct node_maxmemory node_maxmemory(const struct node *node);

#endif
