/* Sorts the keys of a long read (long_read.h) by a heapsort that can pause. It keeps only as many as the limit allows.
 *
 * Keys are added, then sorted, and then taken out. When the last is gone, the sorter is empty and holds no memory. */
#ifndef LOCKSTEP_ETCD_SORTER_H
#define LOCKSTEP_ETCD_SORTER_H

#include "service/names/names.h"

enum { SORTER_STEP_BYTES = 1 << 20 };

/* Empty: {heap, range}. */
struct sorter {
    struct heap *heap;
    const struct names_range *range;
    size_t bytes; /* of its keys and values, and about what each takes beside them in a response */

    /* The first `unsorted` are a heap with the worst on top. The others are in their final places. */
    struct names_kv **kvs;
    uint32_t unsorted, dropped, count, capacity;
    bool discards;
};

/* Copies the key and its value. False: the heap is full. */
bool sorter_add(struct sorter *sorter, const struct names_kv *kv);
/* Does one step. True: all were sorted before. */
bool sorter_sort(struct sorter *sorter);
/* NULL: none is left. */
const struct names_kv *sorter_first(const struct sorter *sorter);
void sorter_drop_first(struct sorter *sorter);
/* After the first, the second frees a part of the keys in each call. It returns true if none waits for that. */
void sorter_discard(struct sorter *sorter);
bool sorter_tidy(struct sorter *sorter);

#endif
