/* A hash table from numbers of 64 bits to numbers of 32, which are mostly places in an array (array.h).
 *
 * A longer key stays in its owner's array, and its hash is the number. Where another key has taken that, the next
 * number serves:
 *
 *     while ((place = map_at(map, hash)) != NULL && *place != MAP_NONE && !same(&list[*place], sought))
 *         hash++;
 *
 * Open addressing with linear probes, at most half full. Nothing is removed singly, and there is no way through all
 * entries, so nothing can depend on their order. Keys that an adversary chooses go through hash_keyed() first. */
#ifndef BASE_MAP_H
#define BASE_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/heap.h"

/* The value of a key that is not there. */
#define MAP_NONE UINT32_MAX

struct map_slot {
    uint8_t key[8]; /* as bytes, which need no padding */
    uint32_t value; /* MAP_NONE: the slot is free */
};

struct map {
    struct heap *heap; /* borrowed; outlives the map */
    struct map_slot *slots;
    uint32_t count;
    uint32_t slot_count; /* a power of two, or 0 */
};

/* Makes an empty map; allocates nothing yet. */
void map_init(struct map *map, struct heap *heap);

/* Gives the memory back; the map is empty afterwards and may be used again. */
void map_free(struct map *map);

/* Forgets all keys, in a time that follows their number, not the size that the map once had. */
void map_clear(struct map *map);

/* Makes room for `count` keys in all, 2^30 at most: while it holds fewer, map_at() cannot fail. False when the heap is
 * full, and then nothing has changed. */
bool map_reserve(struct map *map, uint64_t count);

/* For the two below: the slot of a key, or the free one where it belongs. There are slots. */
static inline struct map_slot *map_slot(const struct map *map, uint64_t key)
{
    uint64_t hash = key * UINT64_C(0x9e3779b97f4a7c15);
    hash = (hash ^ hash >> 32) * UINT64_C(0xbf58476d1ce4e5b9);
    /* By the upper bits: so growing walks through the old and the new slots in order. */
    uint64_t at = (hash >> 32) * map->slot_count >> 32;
    while (map->slots[at].value != MAP_NONE && memcmp(map->slots[at].key, &key, sizeof key) != 0)
        at = (at + 1) & (map->slot_count - 1);
    return &map->slots[at];
}

/* The value of a key, or MAP_NONE. */
static inline uint32_t map_get(const struct map *map, uint64_t key)
{
    return map->count == 0 ? MAP_NONE : map_slot(map, key)->value;
}

/* Where the value of a key is, until the next call that may add one. A new key has MAP_NONE, and is there once the
 * caller has written another value; that may change, but never back to MAP_NONE. NULL for a new key in a full heap. */
static inline uint32_t *map_at(struct map *map, uint64_t key)
{
    if (map->count >= map->slot_count / 2 && map_get(map, key) == MAP_NONE && !map_reserve(map, map->count + 1))
        return NULL;
    struct map_slot *slot = map_slot(map, key);
    if (slot->value == MAP_NONE) {
        memcpy(slot->key, &key, sizeof key);
        map->count++;
    }
    return &slot->value;
}

#endif
