/* Arrays that grow on a heap.
 *
 * An array is three variables of its owner: a pointer to elements of any type, and a count and a capacity of type
 * uint32_t. All zeros is an empty one; heap_free() of the pointer ends it. Growing may move the elements. For bytes
 * there is buffer.h.
 *
 *     struct hop *hop = array_push(heap, &chain->hops, &chain->count, &chain->capacity);
 *     if (hop == NULL)
 *         return false;
 *     *hop = (struct hop){...};
 *
 * The macros evaluate their arguments more than once. */
#ifndef BASE_ARRAY_H
#define BASE_ARRAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/heap.h"

/* One below the largest number, so that neither a count plus one wraps nor an index is taken for "none". */
#define ARRAY_COUNT_MAX (UINT32_MAX - 1)

/* Makes room for `need` elements in all; the new ones are unspecified. False when the heap is full or `need` is above
 * ARRAY_COUNT_MAX, and then nothing has changed. */
#define array_reserve(heap, list, capacity, need)                                                                      \
    ((need) <= *(capacity) || array_grow(heap, list, capacity, need, sizeof **(list)))

/* Counts one more element, which is unspecified, and points to it; NULL where array_reserve() fails. */
#define array_push(heap, list, count, capacity)                                                                        \
    (array_reserve(heap, list, capacity, *(count) + 1) ? *(list) + (*(count))++ : NULL)

/* The same with the element's value as the last argument, which must not read the count; false where that fails. */
#define array_append(heap, list, count, capacity, ...)                                                                 \
    (array_reserve(heap, list, capacity, *(count) + 1) && ((*(list))[(*(count))++] = (__VA_ARGS__), true))

/* For the macros, and for elements without a type: doubles the capacity until it is enough. `list` is the address of
 * the pointer to the elements. */
bool array_grow(struct heap *heap, void *list, uint32_t *capacity, uint64_t need, size_t element_size);

#endif
