/* Anonymous mappings within the module's one memory, which they share with malloc.
 *
 * Emscripten's own mmap clears all that it maps, which makes the machine provide it, and cannot unmap a part. Here a
 * page is written only if it was mapped before and is not zero. */
#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/address_space.h"
#include "lab/browser/host.h"

#ifndef MAP_UNINITIALIZED
#define MAP_UNINITIALIZED 0
#endif

enum { PAGE_BYTES = 64 << 10, PAGES_MAX = 64 << 10 }; /* of WebAssembly */

/* The pages that were unmapped. Those from the break on are unused too. */
static bool unmapped[PAGES_MAX];

static size_t pages_for(size_t size)
{
    return size / PAGE_BYTES + (size % PAGE_BYTES != 0);
}

/* The first page of the lowest `wanted` unused ones in a row. They may reach beyond `end`, the page at the break. */
static size_t find_pages(size_t wanted, size_t end)
{
    size_t first = 1; /* the module's data begins in page 0 */
    for (size_t page = first; page < end && page - first < wanted; page++)
        if (!unmapped[page])
            first = page + 1;
    return first;
}

static void clear(size_t page)
{
    uint64_t *words = (uint64_t *)(page * PAGE_BYTES); /* NOLINT(performance-no-int-to-ptr) */
    for (size_t i = 0; i < PAGE_BYTES / sizeof *words; i++)
        if (words[i] != 0)
            words[i] = 0;
}

void *mmap(void *addr, size_t len, int prot, int flags, int fd, off_t offset)
{
    (void)addr, (void)prot, (void)fd, (void)offset;
    size_t now = (size_t)sbrk(0), end = pages_for(now), count = pages_for(len), first = find_pages(count, end);
    bool fits = (flags & MAP_ANONYMOUS) != 0 && count > 0 && first + count <= host_memory_max() / PAGE_BYTES;
    if (!fits || (first + count > end && (intptr_t)sbrk((intptr_t)((first + count) * PAGE_BYTES - now)) == -1)) {
        errno = ENOMEM;
        return MAP_FAILED; /* NOLINT(performance-no-int-to-ptr) */
    }
    for (size_t page = first; page < first + count && page < end; page++) {
        unmapped[page] = false;
        if ((flags & MAP_UNINITIALIZED) == 0)
            clear(page);
    }
    return (void *)(first * PAGE_BYTES); /* NOLINT(performance-no-int-to-ptr) */
}

int munmap(void *addr, size_t len)
{
    memset(unmapped + (size_t)addr / PAGE_BYTES, true, pages_for(len));
    return 0;
}

int mprotect(void *addr, size_t len, int prot)
{
    (void)addr, (void)len, (void)prot;
    return 0;
}

/* A module cannot give memory back. */
int madvise(void *addr, size_t len, int advice)
{
    (void)addr, (void)len, (void)advice;
    errno = ENOSYS;
    return -1;
}

/* The largest piece that can be mapped. */
uint64_t address_space_left(void)
{
    size_t end = pages_for((size_t)sbrk(0)), last = host_memory_max() / PAGE_BYTES, row = 0, longest = 0;
    for (size_t page = 0; page < last; page++) {
        row = page >= end || unmapped[page] ? row + 1 : 0;
        longest = row > longest ? row : longest;
    }
    return (uint64_t)longest * PAGE_BYTES;
}
