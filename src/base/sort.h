/* Sorts numbers, the lowest first. An empty list may be NULL. Not for cores, which may not call qsort. */
#ifndef LOCKSTEP_BASE_SORT_H
#define LOCKSTEP_BASE_SORT_H

#include <stdint.h>
#include <stdlib.h>

static inline int sort_order_u32(const void *left, const void *right)
{
    uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
    return (a > b) - (a < b);
}

static inline void sort_u32(uint32_t *numbers, size_t count)
{
    if (count > 1)
        qsort(numbers, count, sizeof *numbers, sort_order_u32);
}

static inline int sort_order_u64(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

static inline void sort_u64(uint64_t *numbers, size_t count)
{
    if (count > 1)
        qsort(numbers, count, sizeof *numbers, sort_order_u64);
}

#endif
