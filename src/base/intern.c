/* Interned byte strings: entries in the order of appearance, and a map to their numbers. Strings come from our own
 * runs, so a fixed key of the hash will do. */
#include "base/intern.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/number.h"

static const uint64_t HASH_KEY[2] = {UINT64_C(0x6c6f636b73746570), UINT64_C(0x686973746f727921)};

void intern_init(struct intern *intern, struct heap *heap)
{
    *intern = (struct intern){.heap = heap};
    map_init(&intern->ids, heap);
    buffer_init(&intern->bytes, heap);
    buffer_init(&intern->joined, heap);
}

void intern_free(struct intern *intern)
{
    heap_free(intern->heap, intern->entries);
    map_free(&intern->ids);
    buffer_free(&intern->bytes);
    buffer_free(&intern->joined);
    intern_init(intern, intern->heap);
}

void intern_clear(struct intern *intern)
{
    map_clear(&intern->ids);
    intern->count = 0;
    buffer_clear(&intern->bytes);
}

uint32_t intern_id(struct intern *intern, struct span bytes)
{
    if (bytes.size > UINT32_MAX)
        return INTERN_NONE;
    uint64_t hash = hash_keyed(HASH_KEY, bytes.data, bytes.size);
    uint32_t *known;
    for (; (known = map_at(&intern->ids, hash)) != NULL && *known != MAP_NONE; hash++)
        if (span_equal(intern_span(intern, *known), bytes))
            return *known;
    if (known == NULL || !array_reserve(intern->heap, &intern->entries, &intern->capacity, intern->count + 1))
        return INTERN_NONE;
    uint64_t offset = intern->bytes.size;
    if (!buffer_append(&intern->bytes, bytes.data, bytes.size))
        return INTERN_NONE;
    uint32_t id = intern->count++;
    struct intern_entry *entry = &intern->entries[id];
    *entry = (struct intern_entry){.offset = offset, .size = (uint32_t)bytes.size};
    entry->integer = bytes.size < NUMBER_INTEGER_SIZE_MAX && number_parse_i64(bytes, &entry->number);
    *known = id;
    return id;
}

uint32_t intern_find(const struct intern *intern, struct span bytes)
{
    uint64_t hash = hash_keyed(HASH_KEY, bytes.data, bytes.size);
    for (uint32_t known; (known = map_get(&intern->ids, hash)) != MAP_NONE; hash++)
        if (span_equal(intern_span(intern, known), bytes))
            return known;
    return INTERN_NONE;
}

uint32_t intern_integer(struct intern *intern, int64_t number)
{
    char text[NUMBER_INTEGER_SIZE_MAX];
    return intern_id(intern, span_of(text, number_print_i64(text, number)));
}

uint32_t intern_joined(struct intern *intern, uint32_t first, uint32_t second)
{
    struct span a = intern_span(intern, first), b = intern_span(intern, second);
    buffer_clear(&intern->joined);
    if (!buffer_append(&intern->joined, a.data, a.size) || !buffer_append(&intern->joined, b.data, b.size))
        return INTERN_NONE;
    return intern_id(intern, buffer_span(&intern->joined));
}
