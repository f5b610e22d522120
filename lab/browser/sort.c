/* A qsort that keeps equal elements in their order, as the GNU C library's does. Emscripten's does not, and pictures
 * would differ from the native program's. This is a merge sort from the bottom up. */
#include <stdlib.h>
#include <string.h>

#include "base/panic.h"

struct sort {
    size_t size;
    int (*compare)(const void *, const void *);
};

/* Merges the bytes from `left` to `middle` with those from there to `end`. */
static void merge(const struct sort *sort, const char *left, const char *middle, const char *end, char *out)
{
    for (const char *right = middle; left < middle || right < end; out += sort->size) {
        const char **next = right == end || (left < middle && sort->compare(left, right) <= 0) ? &left : &right;
        memcpy(out, *next, sort->size);
        *next += sort->size;
    }
}

void qsort(void *base, size_t nmemb, size_t size, int (*compar)(const void *, const void *))
{
    const struct sort sort = {size, compar};
    size_t bytes = nmemb * size;
    if (nmemb < 2 || size == 0)
        return;
    char *elements = base, *merged = malloc(bytes);
    invariant(merged != NULL, "there is memory for sorting");
    for (size_t run = size; run < bytes; run *= 2) {
        for (size_t at = 0; at < bytes; at += 2 * run) {
            size_t middle = at + run < bytes ? at + run : bytes, end = middle + run < bytes ? middle + run : bytes;
            merge(&sort, elements + at, elements + middle, elements + end, merged + at);
        }
        memcpy(elements, merged, bytes);
    }
    free(merged);
}
