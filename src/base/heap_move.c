/* Moving bytes out of a heap, piece by piece (heap_move.h). */
#include "base/heap_move.h"

#include <string.h>

#include "base/heap_chunk.h"

void heap_move(struct heap *heap, uint8_t *to, struct span from)
{
    size_t done = 0;
    for (; from.size - done > HEAP_MOVE_PIECE_BYTES; done += HEAP_MOVE_PIECE_BYTES) {
        uint64_t begin = (uint64_t)(from.data + done - (const uint8_t *)heap);
        memcpy(to + done, from.data + done, HEAP_MOVE_PIECE_BYTES);
        if (heap->source != NULL)
            heap->source->release(heap, begin, begin + HEAP_MOVE_PIECE_BYTES);
    }
    if (from.size > done)
        memcpy(to + done, from.data + done, from.size - done);
}
