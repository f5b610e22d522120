/* A hash table from numbers to numbers. */
#include "base/map.h"

#define SLOTS_MIN 64
#define COUNT_MAX (UINT32_C(1) << 30)

void map_init(struct map *map, struct heap *heap)
{
    *map = (struct map){.heap = heap};
}

void map_free(struct map *map)
{
    heap_free(map->heap, map->slots);
    map_init(map, map->heap);
}

static void empty_slots(struct map *map)
{
    memset(map->slots, 0xff, map->slot_count * sizeof *map->slots);
    map->count = 0;
}

void map_clear(struct map *map)
{
    if (map->count <= map->slot_count / SLOTS_MIN)
        map_free(map);
    else
        empty_slots(map);
}

bool map_reserve(struct map *map, uint64_t count)
{
    if (count <= map->slot_count / 2)
        return true;
    if (count > COUNT_MAX)
        return false;
    struct map larger = {.heap = map->heap, .slot_count = SLOTS_MIN};
    while (larger.slot_count / 2 < count)
        larger.slot_count *= 2;
    larger.slots = heap_alloc(map->heap, larger.slot_count * sizeof *larger.slots);
    if (larger.slots == NULL)
        return false;
    empty_slots(&larger);
    for (uint32_t at = 0; at < map->slot_count; at++) {
        if (map->slots[at].value == MAP_NONE)
            continue;
        uint64_t key;
        memcpy(&key, map->slots[at].key, sizeof key);
        *map_slot(&larger, key) = map->slots[at];
        larger.count++;
    }
    map_free(map);
    *map = larger;
    return true;
}
