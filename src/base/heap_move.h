/* Copying a large piece of memory that is not needed afterwards, without having it in memory twice. */
#ifndef LOCKSTEP_BASE_HEAP_MOVE_H
#define LOCKSTEP_BASE_HEAP_MOVE_H

#include "base/bytes.h"
#include "base/heap.h"

/* Up to this size a move is an ordinary copy. */
enum { HEAP_MOVE_PIECE_BYTES = 4 << 20 };

/* Copies `from`, which lies inside one block of `heap`, to `to`. The pages of each piece go back to the system as soon
 * as it is copied. The block stays allocated, but the contents of `from` are undefined afterwards. */
void heap_move(struct heap *heap, uint8_t *to, struct span from);

#endif
