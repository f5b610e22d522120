/* Lists that are kept in order. This needs no library, so cores may use it. Long lists are sorted by qsort. */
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

/* A binary search. It raises the variable `low` to the first place below `end` for which the expression `is_before` is
 * false, or to `end`. That expression names a place as `middle`, and is true for all places before some point.
 *
 *     uint32_t low = 0;
 *     sorted_search(low, count, rows[middle].group < group);
 */
#define sorted_search(low, end, is_before)                                                                             \
    do {                                                                                                               \
        for (typeof(low) sorted_end = (end); (low) < sorted_end;) {                                                    \
            const typeof(low) middle = (low) + (sorted_end - (low)) / 2;                                               \
            if (is_before)                                                                                             \
                (low) = middle + 1;                                                                                    \
            else                                                                                                       \
                sorted_end = middle;                                                                                   \
        }                                                                                                              \
    } while (0)

#endif
