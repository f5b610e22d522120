/* Heaps on memory from the operating system. */
#include "base/heap_system.h"

#include <sys/mman.h>
#include <unistd.h>

#include "base/heap_chunk.h"
#include "base/panic.h"

static const uint64_t STEP_MIN = UINT64_C(2) << 20, STEP_MAX = UINT64_C(256) << 20; /* a huge page, and many */
static const uint64_t IDLE_MAX = UINT64_C(64) << 20;

static uint64_t round_up(uint64_t size, uint64_t unit)
{
    return (size + unit - 1) / unit * unit;
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static bool open_to(void *memory, uint64_t from, uint64_t end)
{
    return mprotect((uint8_t *)memory + from, end - from, PROT_READ | PROT_WRITE) == 0;
}

/* In steps of a quarter of what it has, or as little as will do. */
static bool extend(struct heap *heap, uint64_t end)
{
    uint64_t step = smaller(heap->ready / 4, STEP_MAX), from = heap->ready;
    uint64_t ends[] = {smaller(round_up(end + step, STEP_MIN), heap->size),
                       smaller(round_up(end, STEP_MIN), heap->size)};
    for (int i = 0; i < 2; i++) {
        if (!open_to(heap, from, ends[i]))
            continue;
        heap->ready = ends[i];
        return true;
    }
    return false;
}

/* Whole pages only. If the system refuses, as for locked memory, they merely stay. */
static void release(struct heap *heap, uint64_t begin, uint64_t end)
{
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    begin = round_up(begin, page);
    if (begin + page <= end)
        (void)madvise(heap_at(heap, begin), (end - begin) / page * page, MADV_DONTNEED);
}

struct heap *heap_create_system(size_t reserve)
{
    if (reserve < HEAP_REGION_SIZE_MIN || reserve > HEAP_REGION_SIZE_MAX)
        return NULL;
    /* Without access it is address space and no promise of memory, which a system that keeps its promises would
     * refuse. */
    void *memory = mmap(NULL, reserve, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED)
        return NULL;
    uint64_t first = smaller(reserve, STEP_MIN);
#ifdef MADV_HUGEPAGE
    /* Only hints; a kernel without huge pages refuses them, and everything works all the same. Many heaps stay small,
     * as that of an idle group, and are not to take a huge page each. */
    (void)madvise(memory, first, MADV_NOHUGEPAGE);
    (void)madvise((uint8_t *)memory + first, reserve - first, MADV_HUGEPAGE);
#endif
    if (!open_to(memory, 0, first)) {
        (void)munmap(memory, reserve);
        return NULL;
    }
    struct heap *heap = heap_init(memory, reserve);
    heap->ready = first;
    heap->extend = extend;
    heap->release = release;
    heap->idle_max = IDLE_MAX;
    return heap;
}

struct heap *heap_create_sparse(size_t reserve)
{
    struct heap *heap = heap_create_system(reserve);
#ifdef MADV_HUGEPAGE
    if (heap != NULL)
        (void)madvise(heap, reserve, MADV_NOHUGEPAGE);
#endif
    return heap;
}

/* About how many free bytes share a huge page with a block. Of a larger free chunk, only the two ends do. */
static uint64_t hole_bytes(const struct heap *heap)
{
    uint64_t bytes = heap->free;
    for (unsigned bin = chunk_bin(STEP_MIN); bin < BIN_LOG_COUNT * BIN_PARTS; bin++)
        for (uint64_t at = heap->bins[bin / BIN_PARTS][bin % BIN_PARTS]; at != 0; at = heap_word(heap, at + WORD_SIZE))
            bytes -= chunk_size(heap_word(heap, at)) - STEP_MIN;
    return bytes;
}

/* One range for all holes, since a process may have only so many mappings. Huge pages that exist there stay. */
void heap_choose_pages(struct heap *heap)
{
#ifdef MADV_HUGEPAGE
    enum { MANY_HOLES_PARTS = 16, FEW_HOLES_PARTS = 32 };
    if (heap->ready <= STEP_MIN)
        return;
    uint64_t holes = hole_bytes(heap);
    if (holes > STEP_MIN + heap->used / MANY_HOLES_PARTS)
        (void)madvise(heap, smaller(round_up(heap->top, STEP_MIN), heap->ready), MADV_NOHUGEPAGE);
    else if (holes <= STEP_MIN + heap->used / FEW_HOLES_PARTS)
        (void)madvise(heap_at(heap, STEP_MIN), heap->ready - STEP_MIN, MADV_HUGEPAGE);
#endif
}

void heap_destroy_system(struct heap *heap)
{
    if (heap == NULL)
        return;
    int result = munmap(heap, heap_size(heap));
    invariant(result == 0, "a heap's region is unmapped once");
}
