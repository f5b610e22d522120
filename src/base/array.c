/* Arrays that grow on a heap. */
#include "base/array.h"

#include <string.h>

#define CAPACITY_MIN 8

bool array_grow(struct heap *heap, void *list, uint32_t *capacity, uint64_t need, size_t element_size)
{
    if (need > ARRAY_COUNT_MAX)
        return false;
    uint64_t wish = *capacity > 0 ? *capacity : CAPACITY_MIN;
    while (wish < need)
        wish *= 2;
    if (wish > ARRAY_COUNT_MAX)
        wish = ARRAY_COUNT_MAX;
    if (wish > SIZE_MAX / element_size)
        return false;
    /* The owner's pointer has a type of its own, so it may not be reached as a void *. */
    void *elements;
    memcpy(&elements, list, sizeof elements);
    elements = heap_resize(heap, elements, wish * element_size);
    if (elements == NULL)
        return false;
    memcpy(list, &elements, sizeof elements);
    *capacity = (uint32_t)wish;
    return true;
}
