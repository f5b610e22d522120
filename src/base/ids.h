/* Short lists of the numbers of nodes or groups, in any order. */
#ifndef LOCKSTEP_BASE_IDS_H
#define LOCKSTEP_BASE_IDS_H

#include <stdint.h>

static inline bool ids_have(const uint32_t *ids, uint32_t count, uint32_t id)
{
    for (uint32_t i = 0; i < count; i++)
        if (ids[i] == id)
            return true;
    return false;
}

#endif
