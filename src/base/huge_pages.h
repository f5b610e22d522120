/* Asking the kernel for huge pages. */
#ifndef BASE_HUGE_PAGES_H
#define BASE_HUGE_PAGES_H

#include <stdbool.h>
#include <sys/mman.h>
#include <unistd.h>

/* Only a hint: a kernel without huge pages refuses it, and everything works all the same. Callers reckon with huge
 * pages of 2 MiB. Kernels for arm64 whose pages have 16 or 64 KiB have huge ones of 32 or 512 MiB, which would waste
 * memory and take long to clear, so there they are always declined. */
static inline void huge_pages_advise(void *memory, size_t size, bool wanted)
{
#ifdef MADV_HUGEPAGE
    (void)madvise(memory, size, wanted && sysconf(_SC_PAGESIZE) == 4096 ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
#else
    (void)memory, (void)size, (void)wanted;
#endif
}

#endif
