/* How a node divides its memory between its data and everything else, which is called the *margin*.
 *
 * The margin is half of a small node and a quarter of a large one. Between 2 and 4 GiB it stays at 1 GiB, so neither it
 * nor the data's share ever falls as the memory rises. Whatever a node may take beside its data is a part of the
 * margin:
 *
 *     1/2  clients' input, requests and replies (memory/node_reserve.c)
 *     3/8  old versions for checkpoints, and 1/4 in a large node; writes slow down as that fills
 *          (kernel/node_pressure.c), and a checkpoint that needs more is given up (memory/node_heaps.c)
 *     1/4  the working memory of commands, for which the old versions make way
 *
 * The program, the log's buffers and the messages under way have the rest. */
#ifndef LOCKSTEP_NODE_MEMORY_MARGIN_H
#define LOCKSTEP_NODE_MEMORY_MARGIN_H

#include <stdint.h>

#include "base/compare.h"

/* An operator's maxmemory can take all of a larger margin but this. */
#define MEMORY_MARGIN_KEPT_BYTES (UINT64_C(4) << 30)

static inline uint64_t memory_margin(uint64_t memory_bytes)
{
    return larger(memory_bytes / 4, smaller(memory_bytes - memory_bytes / 2, UINT64_C(1) << 30));
}

/* What the data of all groups may take, unless maxmemory asks for more. */
static inline uint64_t memory_for_data(uint64_t memory_bytes)
{
    return memory_bytes - memory_margin(memory_bytes);
}

/* The inverse: a memory that has room for so much data. */
static inline uint64_t memory_that_holds(uint64_t data_bytes)
{
    return data_bytes + larger((data_bytes + 2) / 3, smaller(data_bytes, UINT64_C(1) << 30));
}

/* The most data with which a node takes on a copy that other nodes have filled. */
static inline uint64_t memory_for_copies(uint64_t memory_bytes)
{
    return memory_for_data(memory_bytes) + memory_margin(memory_bytes) / 4;
}

#endif
