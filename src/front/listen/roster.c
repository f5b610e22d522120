/* Rosters (roster.h). */
#include "front/listen/roster.h"

#include "base/hash.h"

enum { HASH_SIZE = 8, PLACE_SIZE = 4, HEAD_SIZE = HASH_SIZE + PLACE_SIZE, SPLITS_ROOM = 128 << 10 };

static struct item_key key_of(const struct roster *roster, struct span name, uint32_t place)
{
    struct item_key key = {.tail = name};
    item_key_add(&key, hash_keyed(roster->hash_key, name.data, name.size), HASH_SIZE);
    item_key_add(&key, place, PLACE_SIZE);
    return key;
}

struct roster_walk roster_from(const struct roster *roster, uint64_t rank)
{
    return (struct roster_walk){.cursor = items_from(&roster->row, rank)};
}

struct roster_walk roster_under(const struct roster *roster, struct span name)
{
    struct item_key key = key_of(roster, name, 0);
    uint64_t rank, hash = item_key_number(span_of(key.head, HASH_SIZE), 0, HASH_SIZE);
    (void)items_search(&roster->row, &key, &rank, NULL);
    return (struct roster_walk){items_from(&roster->row, rank), true, name, hash};
}

bool roster_next(struct roster_walk *walk, struct roster_entry *out)
{
    for (struct item item; items_next(&walk->cursor, &item);) {
        if (walk->named && item_key_number(item.key, 0, HASH_SIZE) != walk->hash)
            return false;
        *out = (struct roster_entry){.name = span_of(item.key.data + HEAD_SIZE, item.key.size - HEAD_SIZE),
                                     .place = (uint32_t)item_key_number(item.key, HASH_SIZE, PLACE_SIZE),
                                     .stamp = load_u64(item.value.data)};
        if (!walk->named || span_equal(out->name, walk->name))
            return true;
    }
    return false;
}

static bool has_name(const struct roster *roster, struct span name)
{
    struct roster_walk walk = roster_under(roster, name);
    struct roster_entry entry;
    return roster_next(&walk, &entry);
}

static bool has_room(struct heap *heap, size_t size)
{
    if (heap_size(heap) - heap_extent(heap) > 2 * size)
        return true;
    void *probe = heap_alloc(heap, size);
    heap_free(heap, probe);
    return probe != NULL;
}

bool roster_add(struct roster *roster, const struct roster_entry *entry)
{
    if (!has_room(roster->row.pool->heap, SPLITS_ROOM + 4 * entry->name.size))
        return false;
    struct item_key key = key_of(roster, entry->name, entry->place);
    uint8_t stamp[sizeof entry->stamp];
    uint64_t rank;
    store_u64(stamp, entry->stamp);
    if (items_search(&roster->row, &key, &rank, NULL)) {
        items_assign(&roster->row, rank, span_of(stamp, sizeof stamp));
        return true;
    }
    roster->name_count += !has_name(roster, entry->name);
    items_insert(&roster->row, rank, &key, span_of(stamp, sizeof stamp));
    return true;
}

void roster_remove(struct roster *roster, struct span name, uint32_t place)
{
    struct item_key key = key_of(roster, name, place);
    uint64_t rank;
    if (!items_search(&roster->row, &key, &rank, NULL))
        return;
    items_erase(&roster->row, rank, 1);
    roster->name_count -= !has_name(roster, name);
}

void roster_clear(struct roster *roster)
{
    items_clear(&roster->row);
    roster->name_count = 0;
}
