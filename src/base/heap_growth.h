/* Heaps that outgrow their region.
 *
 * A node cannot reserve, for each of thousands of groups, all that one of them may ever hold. So a heap from the system
 * (heap_system.h) can start small, and map further regions, its *annexes*, as it fills. heap_trim unmaps those that
 * have become empty. Its address space thus follows its contents.
 *
 * For such a heap, heap_size is the most that it may map, and heap_extent counts every annex in full. It cannot be
 * copied, and the places of its blocks differ from run to run. */
#ifndef BASE_HEAP_GROWTH_H
#define BASE_HEAP_GROWTH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/heap.h"

/* Every byte of an annex lies less than this above or below the start of its heap (32 TiB), so that owners can keep the
 * places of blocks in few bits. */
#define HEAP_ANNEX_DISTANCE_MAX (UINT64_C(1) << 45)

/* Lets the heap grow until it has `size_max` bytes in all, at most HEAP_REGION_SIZE_MAX. This does nothing if its
 * region is that large already, or does not come from the system. */
void heap_let_grow(struct heap *heap, size_t size_max);

/* True if the heap certainly has `size` free bytes in one piece. It may map an annex for that. After false, a block of
 * that size may still fit. */
bool heap_has_room(struct heap *heap, size_t size);

#endif
