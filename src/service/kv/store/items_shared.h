/* Where two rows of one pool share blocks. If one is an older version of the other, they differ only between those
 * runs, so comparing them costs what has changed, and not their size. */
#ifndef LOCKSTEP_SERVICE_KV_STORE_ITEMS_SHARED_H
#define LOCKSTEP_SERVICE_KV_STORE_ITEMS_SHARED_H

#include "service/kv/store/items.h"

/* So many items are the same from these ranks on. */
struct shared_run {
    uint64_t one, other, count;
};

struct shared_runs {
    struct shared_run *list; /* both ranks ascend */
    uint32_t count, capacity;
};

/* The caller frees the list with that heap in any case. False: the heap is full. It needs no disk. */
bool items_shared(const struct items *one, const struct items *other, struct heap *heap, struct shared_runs *out);

#endif
