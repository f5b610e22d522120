/* Heaps on memory from the operating system, for the hosts, the laboratory and the command line.
 *
 * The cores never use this file: their heap is handed to them. */
#ifndef BASE_HEAP_SYSTEM_H
#define BASE_HEAP_SYSTEM_H

#include <stddef.h>

#include "base/heap.h"

/* Reserves `reserve` bytes of address space and makes a heap in it. Pages are taken from the machine only when they
 * are first touched, and counted against what it promises (vm.overcommit_memory) piece by piece as the heap grows, so
 * reserve generously; huge pages are asked for. Returns NULL when the size is outside the heap's bounds or the system
 * refuses. Ends with heap_destroy_system. */
struct heap *heap_create_system(size_t reserve);

/* The same without huge pages, for a heap of which little is touched, such as one that holds the regions of others. */
struct heap *heap_create_sparse(size_t reserve);

/* Call this every second or so for a heap of heap_create_system. A heap gets no new huge pages while it has many
 * holes, because Linux would rebuild each huge page of which any part is in use, and so undo heap_trim. */
void heap_choose_pages(struct heap *heap);

/* Returns the whole region, with every block in it, to the system; NULL is ignored. Only for heaps that
 * the functions above made. */
void heap_destroy_system(struct heap *heap);
/* The same in pieces, for a thread of its own: other threads' requests for memory wait while one is given back. */
void heap_destroy_gradually(struct heap *heap);

/* The address space that the annexes of all heaps of this process take now (heap_growth.h). */
size_t heap_all_annex_bytes(void);

#endif
