/* Going through all ways to choose some of n things, for the lessons that try every pattern of faults. */
#ifndef LOCKSTEP_LAB_REDUNDANCY_SUBSETS_H
#define LOCKSTEP_LAB_REDUNDANCY_SUBSETS_H

#include <stdbool.h>
#include <stdint.h>

enum { SUBSET_SIZE_MAX = 8 };

struct subset {
    uint32_t size, of;
    uint32_t members[SUBSET_SIZE_MAX]; /* ascending, each below `of` */
};

static inline struct subset subset_first(uint32_t size, uint32_t of)
{
    return (struct subset){size, of, {0, 1, 2, 3, 4, 5, 6, 7}};
}

/* False: it was the last. */
static inline bool subset_next(struct subset *subset)
{
    for (uint32_t i = 0; i < subset->size; i++) {
        if (subset->members[i] + 1 < (i + 1 < subset->size ? subset->members[i + 1] : subset->of)) {
            subset->members[i]++;
            return true;
        }
        subset->members[i] = i;
    }
    return false;
}

/* The binomial coefficient. */
static inline uint64_t subset_count(uint32_t size, uint32_t of)
{
    uint64_t count = size <= of;
    for (uint32_t i = 0; i < size && count > 0; i++)
        count = count * (of - i) / (i + 1);
    return count;
}

#endif
