/* How much of a value's charge may leave the memory. The rest of the charge is the value's *resident* bytes: an
 * estimate of what stays when all that can be cold is (kv_cold.h).
 *
 * These are functions of the logical value, and never look at what is cold, so all members agree on them. Commands are
 * refused by them, and they change only with a level. */
#ifndef LOCKSTEP_SERVICE_KV_STORE_KV_COOLABLE_H
#define LOCKSTEP_SERVICE_KV_STORE_KV_COOLABLE_H

#include "base/compare.h"
#include "contract/memory.h"

enum {
    RESIDENT_STRING_BYTES = 32, /* beside the entry */
    RESIDENT_ROW_BYTES = 24,    /* beside what any row is charged, for one of a single leaf */
    RESIDENT_LEAF_BYTES = 192,  /* a stub, and its part of the branches above it */
    RESIDENT_ROOT_BYTES = 1024,
    COOLABLE_LEAF_BYTES = 1500, /* a longer row of several items has several leaves */
};

static inline uint64_t coolable_of_string(uint64_t size)
{
    return size < MEMORY_COOLABLE_BYTES_MIN ? 0 : size - RESIDENT_STRING_BYTES;
}

/* Of a row with so many items and bytes. Leaves are taken to be two thirds full, and a
 * large item has one of its own. */
static inline uint64_t coolable_of_row(uint64_t count, uint64_t bytes)
{
    if (bytes < MEMORY_COOLABLE_BYTES_MIN)
        return 0;
    if (bytes <= COOLABLE_LEAF_BYTES || count == 1)
        return bytes - RESIDENT_ROW_BYTES;
    return bytes - RESIDENT_ROOT_BYTES - smaller(count * RESIDENT_LEAF_BYTES, bytes * RESIDENT_LEAF_BYTES / 1024);
}

#endif
