/* Heaps as the real host makes them (host_node.c). */
#ifndef LOCKSTEP_HOST_REAL_HOST_HEAP_H
#define LOCKSTEP_HOST_REAL_HOST_HEAP_H

#include "base/heap.h"

/* A heap of that size, or of half of the address space that is left where that is limited (ulimit -v). NULL: there is
 * none. */
struct heap *host_make_heap(size_t size);
/* The same without huge pages. */
struct heap *host_make_sparse_heap(size_t size);

#endif
