/* Heaps on memory from the operating system. */
#include "base/heap_system.h"

#include <stdatomic.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/address_space.h"
#include "base/compare.h"
#include "base/heap_chunk.h"
#include "base/heap_growth.h"
#include "base/huge_pages.h"
#include "base/panic.h"

static const uint64_t STEP_MIN = UINT64_C(2) << 20, STEP_MAX = UINT64_C(256) << 20; /* a huge page, and many */
static const uint64_t IDLE_MAX = UINT64_C(64) << 20;
static const uint64_t ANNEX_DOUBLES_MAX = UINT64_C(32) << 20, ANNEX_STEP_MAX = UINT64_C(1) << 30;

static _Atomic uint64_t all_annex_bytes;

static uint64_t round_up(uint64_t size, uint64_t unit)
{
    return (size + unit - 1) / unit * unit;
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
    uint64_t skipped = -begin % page;
    if (skipped + page <= end - begin)
        (void)madvise(heap_at(heap, begin + skipped), (end - begin - skipped) / page * page, MADV_DONTNEED);
}

/* Whole huge pages, and a small one for the last words, which are written at once. NULL: the system refuses. */
static struct annex *map_pages(uint64_t huge_bytes, uint64_t page)
{
    uint64_t size = huge_bytes + page;
    uint8_t *memory = mmap(NULL, huge_bytes + STEP_MIN, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED)
        return NULL;
    uint64_t before = -(uintptr_t)memory % STEP_MIN, behind = STEP_MIN - before - page;
    if (before > 0)
        (void)munmap(memory, before);
    if (behind > 0)
        (void)munmap(memory + before + size, behind);
    huge_pages_advise(memory + before, size, true);
    struct annex *annex = (struct annex *)(void *)(memory + before);
    annex->size = size;
    all_annex_bytes += size;
    return annex;
}

/* A process may have only about 65,000 mappings, so a small heap doubles. A larger one grows by a quarter, so that
 * little address space lies unused: 256 MiB take ten annexes, and 1 GiB sixteen. A large block gets a quarter more
 * than it needs, to grow in place. */
static struct annex *annex_map(const struct heap *heap, uint64_t least, uint64_t most)
{
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    uint64_t has = (heap->size + heap->annex_bytes) / STEP_MIN * STEP_MIN;
    uint64_t step = smaller(larger(has / 4, smaller(has, ANNEX_DOUBLES_MAX)), ANNEX_STEP_MAX);
    uint64_t sizes[] = {round_up(larger(step, least + least / 4), STEP_MIN), round_up(least, STEP_MIN)};
    struct annex *annex = NULL;
    for (int i = 0; i < 2 && annex == NULL; i++)
        annex = sizes[i] + page <= most ? map_pages(sizes[i], page) : NULL;
    return annex;
}

static void annex_unmap(struct annex *annex)
{
    all_annex_bytes -= annex->size;
    int result = munmap(annex, annex->size);
    invariant(result == 0, "an annex is unmapped once");
}

static const struct heap_source system_source = {extend, release, annex_map, annex_unmap};

size_t heap_all_annex_bytes(void)
{
    return all_annex_bytes;
}

struct heap *heap_create_system(size_t reserve)
{
    if (reserve < HEAP_REGION_SIZE_MIN || reserve > HEAP_REGION_SIZE_MAX)
        return NULL;
    if (ADDRESS_SPACE_IS_SMALL)
        reserve = (size_t)smaller(reserve, STEP_MIN);
    /* Without access it is address space and no promise of memory, which a system that keeps its promises would
     * refuse. */
    void *memory = mmap(NULL, reserve, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED)
        return NULL;
    uint64_t first = smaller(reserve, STEP_MIN);
    /* Many heaps stay small, as that of an idle group, and are not to take a huge page each. */
    huge_pages_advise(memory, first, false);
    huge_pages_advise((uint8_t *)memory + first, reserve - first, true);
    if (!open_to(memory, 0, first)) {
        (void)munmap(memory, reserve);
        return NULL;
    }
    struct heap *heap = heap_init(memory, reserve);
    heap->ready = first;
    heap->source = &system_source;
    heap->idle_max = IDLE_MAX;
    if (ADDRESS_SPACE_IS_SMALL)
        heap_let_grow(heap, HEAP_REGION_SIZE_MAX);
    return heap;
}

struct heap *heap_create_sparse(size_t reserve)
{
    struct heap *heap = heap_create_system(reserve);
    if (heap != NULL)
        huge_pages_advise(heap, reserve, false);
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
    enum { MANY_HOLES_PARTS = 16, FEW_HOLES_PARTS = 32 };
    if (heap->ready <= STEP_MIN && heap->annexes == 0)
        return;
    uint64_t holes = hole_bytes(heap), unused_end = heap->annexes != 0 ? STEP_MIN : 0;
    bool many = holes > STEP_MIN + unused_end + heap->used / MANY_HOLES_PARTS;
    if (!many && holes > STEP_MIN + unused_end + heap->used / FEW_HOLES_PARTS)
        return;
    if (many)
        huge_pages_advise(heap, smaller(round_up(heap->top, STEP_MIN), heap->ready), false);
    else if (heap->ready > STEP_MIN)
        huge_pages_advise(heap_at(heap, STEP_MIN), heap->ready - STEP_MIN, true);
    for (uint64_t at = heap->annexes; at != 0; at = annex_at(heap, at)->next)
        huge_pages_advise(heap_at(heap, at), annex_at(heap, at)->size, !many);
}

void heap_destroy_system(struct heap *heap)
{
    if (heap == NULL)
        return;
    for (uint64_t at = heap->annexes, next; at != 0; at = next) {
        next = annex_at(heap, at)->next;
        annex_unmap(annex_at(heap, at));
    }
    int result = munmap(heap, heap->size);
    invariant(result == 0, "a heap's region is unmapped once");
}

/* Spares the first piece, which says what there is to unmap. */
static void release_in_pieces(void *memory, uint64_t size)
{
    enum { PIECE_BYTES = 4 << 20 };
    for (uint64_t at = PIECE_BYTES; at + PIECE_BYTES <= size; at += PIECE_BYTES)
        (void)madvise((uint8_t *)memory + at, PIECE_BYTES, MADV_DONTNEED);
}

void heap_destroy_gradually(struct heap *heap)
{
    release_in_pieces(heap, heap->top);
    for (uint64_t at = heap->annexes; at != 0; at = annex_at(heap, at)->next)
        release_in_pieces(heap_at(heap, at), annex_at(heap, at)->size);
    heap_destroy_system(heap);
}
