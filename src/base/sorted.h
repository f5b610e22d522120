/* Short lists that are kept in order. This needs no library, so cores may use it. Long lists are sorted by qsort. */
#ifndef LOCKSTEP_BASE_SORTED_H
#define LOCKSTEP_BASE_SORTED_H

#include <stddef.h>

/* Inserts `item` into the first `count` elements of `list`, which has room for one more. `comes_later` is an expression
 * that says whether the element `listed` belongs behind the item `added`. If it is false for equal elements, those keep
 * the order in which they were inserted. `count` and `item` are evaluated once, before anything moves.
 *
 *     sorted_insert(set->ids, set->count++, id, listed > added);
 *
 *     for (size_t i = 1; i < count; i++)
 *         sorted_insert(events, i, events[i], listed.at_ns > added.at_ns);
 */
#define sorted_insert(list, count, item, comes_later)                                                                  \
    do {                                                                                                               \
        const typeof(*(list)) added = (item);                                                                          \
        size_t sorted_place = (count);                                                                                 \
        for (; sorted_place > 0; sorted_place--) {                                                                     \
            const typeof(*(list)) listed = (list)[sorted_place - 1];                                                   \
            if (!(comes_later))                                                                                        \
                break;                                                                                                 \
            (list)[sorted_place] = listed;                                                                             \
        }                                                                                                              \
        (list)[sorted_place] = added;                                                                                  \
    } while (0)

#endif
