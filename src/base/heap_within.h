/* A heap inside another one, so that its owner has a bound of its own and everything in it can be dropped at once. */
#ifndef BASE_HEAP_WITHIN_H
#define BASE_HEAP_WITHIN_H

#include "base/heap.h"

/* It takes all `size` bytes from `outer` at once. Where address space is small (address_space.h), it is
 * heap_create_growing_within instead. NULL: there is no room. */
struct heap *heap_create_within(struct heap *outer, size_t size);

/* It begins small, and takes annexes (heap_growth.h) from `outer` until it has `size` bytes. */
struct heap *heap_create_growing_within(struct heap *outer, size_t size);

/* NULL is ignored. */
void heap_destroy_within(struct heap *outer, struct heap *heap);

#endif
