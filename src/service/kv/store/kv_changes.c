/* The marks of changed ranges (kv_changes.h): a bitmap in pages, so that beginning one costs next to nothing. */
#include "service/kv/store/kv_changes.h"

#include <stddef.h>

#include "base/compare.h"

enum { RANGES_A_KEY = 4, WORD_BITS = 64, PAGE_BITS = 15, PAGE_RANGES = 1 << PAGE_BITS };

static uint64_t range_count(const struct changes *changes)
{
    return UINT64_C(1) << changes->bits;
}

static size_t page_count(const struct changes *changes)
{
    return (size_t)((range_count(changes) + PAGE_RANGES - 1) / PAGE_RANGES);
}

static size_t page_words(const struct changes *changes)
{
    return changes->bits >= PAGE_BITS ? PAGE_RANGES / WORD_BITS
                                      : (size_t)((range_count(changes) + WORD_BITS - 1) / WORD_BITS);
}

uint32_t changes_bits_for(uint64_t keys)
{
    uint32_t bits = 1;
    while (bits < CHANGES_BITS_MAX && (UINT64_C(1) << bits) / RANGES_A_KEY < keys)
        bits++;
    return bits;
}

bool changes_begin(struct changes *changes, struct heap *heap, uint32_t bits)
{
    *changes = (struct changes){.bits = bits};
    changes->pages = heap_alloc_zero(heap, page_count(changes) * sizeof *changes->pages);
    return changes->pages != NULL;
}

void changes_end(struct changes *changes, struct heap *heap)
{
    for (size_t i = 0; changes->pages != NULL && i < page_count(changes); i++)
        heap_free(heap, changes->pages[i]);
    heap_free(heap, changes->pages);
    *changes = (struct changes){0};
}

bool changes_has(const struct changes *changes, uint64_t range)
{
    const uint64_t *page = changes->pages[range / PAGE_RANGES];
    return changes->overflowed || (page != NULL && (page[range % PAGE_RANGES / WORD_BITS] >> range % WORD_BITS & 1));
}

void changes_fetch(const struct changes *changes, uint64_t range)
{
    const uint64_t *page = changes->pages[range / PAGE_RANGES];
    if (page != NULL)
        __builtin_prefetch(&page[range % PAGE_RANGES / WORD_BITS]);
}

void changes_mark(struct changes *changes, struct heap *heap, uint64_t range)
{
    if (changes_has(changes, range))
        return;
    uint64_t **page = &changes->pages[range / PAGE_RANGES];
    if (*page == NULL)
        *page = heap_alloc_zero(heap, page_words(changes) * sizeof **page);
    changes->overflowed = *page == NULL;
    changes->marked = changes->overflowed ? range_count(changes) : changes->marked + 1;
    if (*page != NULL)
        (*page)[range % PAGE_RANGES / WORD_BITS] |= UINT64_C(1) << range % WORD_BITS;
}

bool changes_next(const struct changes *changes, uint64_t *range)
{
    if (changes->overflowed)
        return true;
    for (uint64_t at = *range; at < range_count(changes);) {
        const uint64_t *page = changes->pages[at / PAGE_RANGES];
        uint64_t word = page == NULL ? 0 : page[at % PAGE_RANGES / WORD_BITS] >> at % WORD_BITS;
        if (word != 0) {
            *range = at + (uint64_t)__builtin_ctzll(word);
            return true;
        }
        at = (at | (page == NULL ? PAGE_RANGES - 1 : WORD_BITS - 1)) + 1;
    }
    return false;
}

/* Keys that have not changed lie in marked ranges as often as any hash does. */
uint64_t changes_unchanged_bytes(const struct changes *changes, uint64_t apart)
{
    enum { SHARE_BITS = 16 };
    if (changes->pages == NULL)
        return 0;
    uint64_t unmarked_share = (range_count(changes) - changes->marked) << SHARE_BITS >> changes->bits;
    return beyond(changes->kept_bytes, apart) * unmarked_share >> SHARE_BITS;
}
