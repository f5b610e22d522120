/* Rosters (audience.h). */
#include "front/resp/listen/audience.h"

#include "base/hash.h"

enum { HASH_SIZE = 8, PLACE_SIZE = 4, HEAD_SIZE = HASH_SIZE + PLACE_SIZE, SPLITS_ROOM = 128 << 10 };

static struct item_key key_of(const struct audience *audience, struct span name, uint32_t place)
{
    struct item_key key = {.tail = name};
    item_key_add(&key, hash_keyed(audience->hash_key, name.data, name.size), HASH_SIZE);
    item_key_add(&key, place, PLACE_SIZE);
    return key;
}

struct audience_walk audience_from(const struct audience *audience, uint64_t rank)
{
    return (struct audience_walk){.cursor = items_from(&audience->row, rank)};
}

struct audience_walk audience_under(const struct audience *audience, struct span name)
{
    struct item_key key = key_of(audience, name, 0);
    uint64_t rank, hash = item_key_number(span_of(key.head, HASH_SIZE), 0, HASH_SIZE);
    (void)items_search(&audience->row, &key, &rank, NULL);
    return (struct audience_walk){items_from(&audience->row, rank), true, name, hash};
}

bool audience_next(struct audience_walk *walk, struct audience_entry *out)
{
    for (struct item item; items_next(&walk->cursor, &item);) {
        if (walk->named && item_key_number(item.key, 0, HASH_SIZE) != walk->hash)
            return false;
        *out = (struct audience_entry){.name = span_of(item.key.data + HEAD_SIZE, item.key.size - HEAD_SIZE),
                                       .place = (uint32_t)item_key_number(item.key, HASH_SIZE, PLACE_SIZE),
                                       .stamp = load_u64(item.value.data)};
        if (!walk->named || span_equal(out->name, walk->name))
            return true;
    }
    return false;
}

static bool has_name(const struct audience *audience, struct span name)
{
    struct audience_walk walk = audience_under(audience, name);
    struct audience_entry entry;
    return audience_next(&walk, &entry);
}

static bool has_room(struct heap *heap, size_t size)
{
    if (heap_size(heap) - heap_extent(heap) > 2 * size)
        return true;
    void *probe = heap_alloc(heap, size);
    heap_free(heap, probe);
    return probe != NULL;
}

bool audience_add(struct audience *audience, const struct audience_entry *entry)
{
    if (!has_room(audience->row.pool->heap, SPLITS_ROOM + 4 * entry->name.size))
        return false;
    struct item_key key = key_of(audience, entry->name, entry->place);
    uint8_t stamp[sizeof entry->stamp];
    uint64_t rank;
    store_u64(stamp, entry->stamp);
    if (items_search(&audience->row, &key, &rank, NULL)) {
        items_assign(&audience->row, rank, span_of(stamp, sizeof stamp));
        return true;
    }
    audience->name_count += !has_name(audience, entry->name);
    items_insert(&audience->row, rank, &key, span_of(stamp, sizeof stamp));
    return true;
}

void audience_remove(struct audience *audience, struct span name, uint32_t place)
{
    struct item_key key = key_of(audience, name, place);
    uint64_t rank;
    if (!items_search(&audience->row, &key, &rank, NULL))
        return;
    items_erase(&audience->row, rank, 1);
    audience->name_count -= !has_name(audience, name);
}

void audience_clear(struct audience *audience)
{
    items_clear(&audience->row);
    audience->name_count = 0;
}
