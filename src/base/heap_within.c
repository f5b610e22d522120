/* Heaps inside others (heap_within.h). The region of a growing one, and each of its annexes, is a block of the outer
 * heap that begins with a `struct origin`. */
#include "base/heap_within.h"

#include "base/address_space.h"
#include "base/compare.h"
#include "base/heap_chunk.h"
#include "base/heap_growth.h"

enum { FIRST_BYTES = 256 << 10, ROUND_BYTES = 4096 };

struct origin {
    _Alignas(HEAP_ALIGNMENT) struct heap *outer;
};

static void *take(struct heap *outer, size_t size)
{
    struct origin *origin = heap_alloc(outer, sizeof *origin + size);
    if (origin == NULL)
        return NULL;
    origin->outer = outer;
    return origin + 1;
}

static void give_back(void *taken)
{
    struct origin *origin = (struct origin *)taken - 1;
    heap_free(origin->outer, origin);
}

/* The heap doubles, as far as its bound allows. */
static struct annex *annex_take(const struct heap *heap, uint64_t least, uint64_t most)
{
    uint64_t size = smaller(larger(least + ROUND_BYTES, heap->size + heap->annex_bytes), most) / ROUND_BYTES *
                    ROUND_BYTES;
    struct annex *annex = size >= least ? take(((const struct origin *)(const void *)heap - 1)->outer, size) : NULL;
    if (annex != NULL)
        annex->size = size;
    return annex;
}

static void annex_give_back(struct annex *annex)
{
    give_back(annex);
}

static void keep(struct heap *heap, uint64_t begin, uint64_t end)
{
    (void)heap, (void)begin, (void)end;
}

/* The whole region is ready from the start, so it is never extended. */
static const struct heap_source outer_source = {.release = keep, .map = annex_take, .unmap = annex_give_back};

struct heap *heap_create_growing_within(struct heap *outer, size_t size)
{
    size_t first = smaller(size, FIRST_BYTES);
    void *region = size >= HEAP_REGION_SIZE_MIN ? take(outer, first) : NULL;
    if (region == NULL)
        return NULL;
    struct heap *heap = heap_init(region, first);
    heap->source = &outer_source;
    heap->idle_max = UINT64_MAX;
    heap_let_grow(heap, size);
    return heap;
}

struct heap *heap_create_within(struct heap *outer, size_t size)
{
    if (ADDRESS_SPACE_IS_SMALL)
        return heap_create_growing_within(outer, size);
    void *region = heap_alloc(outer, size);
    return region == NULL ? NULL : heap_init(region, size);
}

void heap_destroy_within(struct heap *outer, struct heap *heap)
{
    if (heap == NULL || heap->source == NULL) {
        heap_free(outer, heap);
        return;
    }
    for (uint64_t at = heap->annexes, next; at != 0; at = next) {
        next = annex_at(heap, at)->next;
        give_back(annex_at(heap, at));
    }
    give_back(heap);
}
