/* A node whose data may outgrow its memory (node_options.cache): how much of it stays there, and the figures. */
#ifndef LOCKSTEP_NODE_NODE_CACHE_H
#define LOCKSTEP_NODE_NODE_CACHE_H

#include <stdint.h>

#include "base/compare.h"

struct member;
struct node;

/* The disk's budget is this part of what the log and the checkpoints leave (memory/node_disk.c). */
enum { NODE_DISK_BUDGET_PARTS = 3 };

/* Values are to go cold while the member's service uses more of its heap. 0: there is no limit.
 *
 * It looks at all members as they are, so it also holds where no turns run. The figure of each member falls as another
 * one is loaded. */
uint64_t member_cache_max(const struct member *member);

/* The logical bytes at which data like the present would fill that memory or that disk, whichever comes first. Too
 * little data says nothing about that, and is taken to suit the disk. */
static inline uint64_t logical_capacity(uint64_t memory_bytes, uint64_t disk_bytes, uint64_t logical_bytes,
                                        uint64_t resident_bytes)
{
    enum { TELLING_PARTS = 64, WHOLE = 1 << 10 };
    if (resident_bytes <= memory_bytes / TELLING_PARTS)
        return disk_bytes;
    uint64_t ratio = logical_bytes * WHOLE / resident_bytes;
    return ratio / WHOLE > disk_bytes / (memory_bytes + 1) ? disk_bytes
                                                           : smaller(memory_bytes * ratio / WHOLE, disk_bytes);
}

struct node_cache_figures {
    uint64_t resident_bytes; /* of node_data_bytes, what must stay in memory */
    uint64_t heap_bytes;     /* that the data takes of the memory now */
    uint64_t disk_bytes_max; /* the most data that the disk is granted for; 0: the data stays in memory */
    uint64_t resident_bytes_max;
    bool disk_is_first; /* data like the present fills the disk's budget before the memory */
};
struct node_cache_figures node_cache_figures(const struct node *node);

#endif
