/* Chunks: a two-level segregated fit with boundary tags.
 *
 * Follows Masmano, Ripoll, Crespo and Real, "TLSF: a new dynamic memory allocator for real-time systems", ECRTS 2004:
 * free chunks are listed by size, two bitmaps find the smallest list that surely fits, and neighbours are merged at
 * once, so take and give need constant time. Two deviations. The list of the wanted size itself, whose chunks may or
 * may not fit, is probed a few steps deep first: so a chunk that was given back serves the next request of its size,
 * and large blocks that come and go reuse one place. And what was never used is no free chunk but lies beyond `top`,
 * which moves up only when no list serves: so memory is touched only when needed, whatever the region's size.
 *
 * Invariants: no two free chunks adjoin; the last chunk before top is in use; each free chunk is in exactly the list
 * of its size; the bitmaps say which lists are not empty. */
#include "base/heap_chunk.h"

#include "base/heap_growth.h"
#include "base/panic.h"

/* How many chunks of the wanted size's own list are looked at. */
#define PROBES_MAX 8

/* Where a large free chunk keeps its idle bytes; what lies behind that, but for its last word, may be given back. */
#define IDLE_AT 24

static unsigned log2_floor(uint64_t value)
{
    return 63 - (unsigned)__builtin_clzll(value);
}

unsigned chunk_bin(uint64_t size)
{
    unsigned log = log2_floor(size);
    unsigned part = (unsigned)(size >> (log - 3)) & (BIN_PARTS - 1);
    return (log - BIN_LOG_MIN) * BIN_PARTS + part;
}

/* Links of a free chunk. */
static uint64_t next_of(const struct heap *heap, uint64_t chunk)
{
    return heap_word(heap, chunk + 8);
}

static void next_set(struct heap *heap, uint64_t chunk, uint64_t next)
{
    heap_word_set(heap, chunk + 8, next);
}

static uint64_t previous_of(const struct heap *heap, uint64_t chunk)
{
    return heap_word(heap, chunk + 16);
}

static void previous_set(struct heap *heap, uint64_t chunk, uint64_t previous)
{
    heap_word_set(heap, chunk + 16, previous);
}

/* Turns [chunk, chunk + size) into a free chunk whose neighbours are in use, and lists it. At most `idle` of its
 * bytes take memory. */
static void list_add(struct heap *heap, uint64_t chunk, uint64_t size, uint64_t idle)
{
    unsigned bin = chunk_bin(size);
    unsigned log = bin / BIN_PARTS;
    unsigned part = bin % BIN_PARTS;
    uint64_t head = heap->bins[log][part];

    heap_word_set(heap, chunk, WORD_MARK | size | WORD_PREVIOUS_IN_USE);
    heap_word_set(heap, chunk + size - 8, size);
    heap->free += size;
    if (size >= CHUNK_LARGE) {
        heap_word_set(heap, chunk + IDLE_AT, idle < size ? idle : size);
        heap->idle += idle < size ? idle : size;
    }
    next_set(heap, chunk, head);
    previous_set(heap, chunk, 0);
    if (head != 0)
        previous_set(heap, head, chunk);
    heap->bins[log][part] = chunk;
    heap->bin_parts[log] |= (uint8_t)(1u << part);
    heap->bin_logs |= UINT64_C(1) << log;
}

static void list_unlink(struct heap *heap, uint64_t chunk)
{
    unsigned bin = chunk_bin(chunk_size(heap_word(heap, chunk)));
    unsigned log = bin / BIN_PARTS;
    unsigned part = bin % BIN_PARTS;
    uint64_t next = next_of(heap, chunk);
    uint64_t previous = previous_of(heap, chunk);

    if (next != 0)
        previous_set(heap, next, previous);
    if (previous != 0) {
        next_set(heap, previous, next);
        return;
    }
    invariant(heap->bins[log][part] == chunk, "a free chunk without a predecessor heads its list");
    heap->bins[log][part] = next;
    if (next == 0) {
        heap->bin_parts[log] &= (uint8_t)~(1u << part);
        if (heap->bin_parts[log] == 0)
            heap->bin_logs &= ~(UINT64_C(1) << log);
    }
}

/* Returns how many of its bytes may take memory. */
static uint64_t list_remove(struct heap *heap, uint64_t chunk)
{
    uint64_t size = chunk_size(heap_word(heap, chunk));
    list_unlink(heap, chunk);
    heap->free -= size;
    if (size < CHUNK_LARGE)
        return size;
    heap->idle -= heap_word(heap, chunk + IDLE_AT);
    return heap_word(heap, chunk + IDLE_AT);
}

/* ---- annexes ---- */

void heap_let_grow(struct heap *heap, size_t size_max)
{
    if (heap->source != NULL && size_max > heap->size)
        heap->size_max = size_max < HEAP_REGION_SIZE_MAX ? size_max : HEAP_REGION_SIZE_MAX;
}

/* Adds an annex whose one free chunk has at least `size` bytes, and returns that chunk; or 0. */
static uint64_t annex_add(struct heap *heap, uint64_t size)
{
    uint64_t most = heap->size_max - heap->size - heap->annex_bytes;
    if (size >= most || most - size < ANNEX_OVERHEAD)
        return 0;
    struct annex *annex = heap->source->map(heap, size + ANNEX_OVERHEAD, most);
    if (annex == NULL)
        return 0;
    uint64_t at = (uint64_t)(uintptr_t)annex - (uintptr_t)heap;
    if (((uintptr_t)annex > (uintptr_t)heap ? at + annex->size : -at) >= HEAP_ANNEX_DISTANCE_MAX) {
        heap->source->unmap(annex);
        return 0;
    }
    annex->next = heap->annexes;
    heap->annexes = at;
    heap->annex_bytes += annex->size;
    heap_word_set(heap, heap->annexes + annex->size - WORD_SIZE, WORD_MARK | WORD_IN_USE);
    list_add(heap, heap->annexes + sizeof *annex, annex->size - ANNEX_OVERHEAD, 0);
    return heap->annexes + sizeof *annex;
}

static void annexes_drop_empty(struct heap *heap)
{
    for (uint64_t *link = &heap->annexes; *link != 0;) {
        struct annex *annex = annex_at(heap, *link);
        uint64_t chunk = *link + sizeof *annex, word = heap_word(heap, chunk);
        if ((word & WORD_IN_USE) != 0 || chunk_size(word) != annex->size - ANNEX_OVERHEAD) {
            link = &annex->next;
            continue;
        }
        (void)list_remove(heap, chunk);
        *link = annex->next;
        heap->annex_bytes -= annex->size;
        heap->source->unmap(annex);
    }
}

/* ---- giving back ---- */

size_t heap_idle(const struct heap *heap)
{
    return heap->idle + (heap->touched > heap->top ? heap->touched - heap->top : 0);
}

void heap_trim(struct heap *heap)
{
    if (heap->source == NULL)
        return;
    annexes_drop_empty(heap);
    for (unsigned bin = chunk_bin(CHUNK_LARGE); heap->idle > 0 && bin < BIN_LOG_COUNT * BIN_PARTS; bin++) {
        for (uint64_t chunk = heap->bins[bin / BIN_PARTS][bin % BIN_PARTS]; chunk != 0; chunk = next_of(heap, chunk)) {
            uint64_t idle = heap_word(heap, chunk + IDLE_AT);
            if (idle == 0)
                continue;
            heap->source->release(heap, chunk + IDLE_AT + 8, chunk + chunk_size(heap_word(heap, chunk)) - 8);
            heap_word_set(heap, chunk + IDLE_AT, 0);
            heap->idle -= idle;
        }
    }
    if (heap->touched > heap->top)
        heap->source->release(heap, heap->top, heap->ready);
    heap->touched = heap->top;
    heap->idle_low = 0;
}

void heap_trim_unused(struct heap *heap, size_t kept)
{
    if (heap->idle_low > kept)
        heap_trim(heap);
    heap->idle_low = heap_idle(heap);
}

void heap_trim_above(struct heap *heap, size_t bytes)
{
    heap->idle_max = bytes;
}

static void note_taken(struct heap *heap)
{
    if (heap->top > heap->touched)
        heap->touched = heap->top;
    if (heap_idle(heap) < heap->idle_low)
        heap->idle_low = heap_idle(heap);
}

/* A very large block goes back at once: it is usually one copy of a value that is about to be copied again elsewhere.
 */
static void note_given(struct heap *heap, uint64_t size)
{
    enum { AT_ONCE_BYTES = 16 << 20 };
    if (heap->source != NULL && (heap_idle(heap) > heap->idle_max || size >= AT_ONCE_BYTES))
        heap_trim(heap);
}

/* ---- taking and giving ---- */

/* The first free chunk in a list above `bin`; each of them is larger than any size of that bin. */
static uint64_t find_above(const struct heap *heap, unsigned bin)
{
    unsigned log = bin / BIN_PARTS;
    unsigned parts = heap->bin_parts[log] & (0xffu << (bin % BIN_PARTS) << 1);
    if (parts == 0) {
        uint64_t logs = heap->bin_logs & ~((UINT64_C(2) << log) - 1);
        if (logs == 0)
            return 0;
        log = (unsigned)__builtin_ctzll(logs);
        parts = heap->bin_parts[log];
    }
    return heap->bins[log][__builtin_ctz(parts)];
}

static uint64_t find(const struct heap *heap, uint64_t size)
{
    unsigned bin = chunk_bin(size);
    uint64_t chunk = heap->bins[bin / BIN_PARTS][bin % BIN_PARTS];
    for (unsigned probe = 0; probe < PROBES_MAX && chunk != 0; probe++) {
        if (chunk_size(heap_word(heap, chunk)) >= size)
            return chunk;
        chunk = next_of(heap, chunk);
    }
    return find_above(heap, bin);
}

/* Makes the chunk that starts at `next`, if any, remember whether the chunk before it is in use. */
static void tell_next(struct heap *heap, uint64_t next, bool in_use)
{
    if (next == heap->top)
        return;
    uint64_t word = heap_word(heap, next) & ~WORD_PREVIOUS_IN_USE;
    heap_word_set(heap, next, in_use ? word | WORD_PREVIOUS_IN_USE : word);
}

/* Marks `size` bytes at `chunk` in use and frees what is left of `available`, if that makes a chunk. The chunk after
 * the available bytes is in use. */
static void carve(struct heap *heap, uint64_t chunk, uint64_t size, uint64_t available, uint64_t flags, uint64_t idle)
{
    uint64_t end = chunk + available;
    if (available - size >= CHUNK_SIZE_MIN) {
        list_add(heap, chunk + size, available - size, idle);
        tell_next(heap, end, false);
    } else {
        size = available;
        tell_next(heap, end, true);
    }
    heap_word_set(heap, chunk, WORD_MARK | size | flags | WORD_IN_USE);
}

void chunk_init(struct heap *heap)
{
    heap->top = heap->first = HEAP_FIRST_CHUNK;
}

uint64_t chunk_take(struct heap *heap, uint64_t size)
{
    uint64_t chunk = size < heap->size_max ? find(heap, size) : 0;
    if (chunk == 0 && size > heap->size - heap->top)
        chunk = annex_add(heap, size);
    if (chunk != 0) {
        uint64_t available = chunk_size(heap_word(heap, chunk));
        carve(heap, chunk, size, available, WORD_PREVIOUS_IN_USE, list_remove(heap, chunk));
        note_taken(heap);
        return chunk;
    }
    if (size > heap->size - heap->top || !heap_reaches(heap, heap->top + size))
        return 0;
    chunk = heap->top;
    heap->top += size;
    note_taken(heap);
    heap_word_set(heap, chunk, WORD_MARK | size | WORD_PREVIOUS_IN_USE | WORD_IN_USE);
    return chunk;
}

bool heap_has_room(struct heap *heap, size_t size)
{
    if (heap->size - heap->top > size)
        return true;
    uint64_t chunk_bytes = size + CHUNK_SIZE_MIN;
    return heap->size_max > heap->size && size < heap->size_max / 2 &&
           (find(heap, chunk_bytes) != 0 || annex_add(heap, chunk_bytes) != 0);
}

void chunk_give(struct heap *heap, uint64_t chunk)
{
    uint64_t word = heap_word(heap, chunk);
    uint64_t size = chunk_size(word), end = chunk + size, idle = size;

    /* Even where the word will end up inside a larger chunk it must no longer look alive. */
    heap_word_set(heap, chunk, word & ~WORD_IN_USE);
    if ((word & WORD_PREVIOUS_IN_USE) == 0) {
        chunk -= heap_word(heap, chunk - 8);
        idle += list_remove(heap, chunk);
    }
    if (end == heap->top) {
        heap->top = chunk;
        note_given(heap, size);
        return;
    }
    word = heap_word(heap, end);
    if ((word & WORD_IN_USE) == 0) {
        idle += list_remove(heap, end);
        end += chunk_size(word);
    }
    list_add(heap, chunk, end - chunk, idle);
    tell_next(heap, end, false);
    note_given(heap, size);
}

bool chunk_resize(struct heap *heap, uint64_t chunk, uint64_t size)
{
    uint64_t word = heap_word(heap, chunk);
    uint64_t available = chunk_size(word);
    uint64_t end = chunk + available;

    if (end == heap->top) {
        if (size > available && (size - available > heap->size - end || !heap_reaches(heap, chunk + size)))
            return false;
        heap->top = chunk + size;
        note_taken(heap);
        heap_word_set(heap, chunk, WORD_MARK | size | (word & WORD_FLAGS));
        return true;
    }
    uint64_t next = heap_word(heap, end);
    bool next_is_free = (next & WORD_IN_USE) == 0;
    if (next_is_free)
        available += chunk_size(next);
    if (size > available)
        return false;
    uint64_t idle = size < chunk_size(word) ? chunk_size(word) - size : 0;
    if (next_is_free)
        idle += list_remove(heap, end);
    carve(heap, chunk, size, available, word & WORD_FLAGS, idle);
    note_taken(heap);
    return true;
}
