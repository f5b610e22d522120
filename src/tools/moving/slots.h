/* A set of the hash slots of a Redis Cluster. Empty: {0}. */
#ifndef LOCKSTEP_CLI_MOVING_SLOTS_H
#define LOCKSTEP_CLI_MOVING_SLOTS_H

#include "base/key_slot.h"

struct slots {
    uint64_t bits[SLOT_COUNT / 64];
};

static inline bool slots_have(const struct slots *slots, uint32_t slot)
{
    return (slots->bits[slot / 64] >> slot % 64 & 1) != 0;
}

/* Both ends belong to the range. Numbers that are no slots are ignored. */
static inline void slots_add(struct slots *slots, int64_t first, int64_t last)
{
    for (int64_t slot = first > 0 ? first : 0; slot <= last && slot < SLOT_COUNT; slot++)
        slots->bits[slot / 64] |= UINT64_C(1) << slot % 64;
}

/* Removes the slots that `other` lacks, and returns how many remain. */
static inline uint32_t slots_intersect(struct slots *slots, const struct slots *other)
{
    uint32_t count = 0;
    for (size_t i = 0; i < SLOT_COUNT / 64; i++)
        count += (uint32_t)__builtin_popcountll(slots->bits[i] &= other->bits[i]);
    return count;
}

#endif
