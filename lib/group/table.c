/* The light groups that a station knows (table.h). */
#include "lib/group/table.h"

#include "base/array.h"
#include "base/hash.h"

enum { SWEEP_COUNT_MIN = 64 };

void table_init(struct table *table, struct heap *heap, uint32_t station_count, uint64_t seed)
{
    *table = (struct table){.heap = heap, .station_count = station_count, .key = {seed, hash_mix(seed, 1)}};
    map_init(&table->places, heap);
}

/* The key under which that name is in the map, or would be. */
static uint64_t key_of(const struct table *table, struct span name)
{
    uint64_t key = hash_keyed(table->key, name.data, name.size);
    uint32_t place;
    while ((place = map_get(&table->places, key)) != MAP_NONE && !span_equal(table->groups[place]->name, name))
        key++;
    return key;
}

struct group *table_find(struct table *table, struct span name)
{
    if (table->recent == NULL || !span_equal(table->recent->name, name)) {
        uint32_t place = map_get(&table->places, key_of(table, name));
        table->recent = place != MAP_NONE ? table->groups[place] : NULL;
    }
    return table->recent;
}

/* There is room in the array and the map. */
static void enter(struct table *table, struct group *group)
{
    *map_at(&table->places, key_of(table, group->name)) = table->count;
    table->groups[table->count++] = group;
}

struct group *table_obtain(struct table *table, struct span name)
{
    struct group *group = table_find(table, name);
    if (group != NULL)
        return group;
    if (!array_reserve(table->heap, &table->groups, &table->capacity, table->count + 1) ||
        !map_reserve(&table->places, table->count + 1))
        return NULL;
    group = heap_alloc_zero(table->heap, sizeof *group + table->station_count * sizeof *group->claims + name.size);
    if (group == NULL)
        return NULL;
    group->name = span_of(memcpy(group->claims + table->station_count, name.data, name.size), name.size);
    enter(table, group);
    return group;
}

static bool in_use(const struct group *group)
{
    for (int chore = 0; chore < CHORES; chore++)
        if (group->listed[chore])
            return true;
    uint32_t named = group->wanted | group->members | group->keepers | group->heard.keepers | group->heard.holders;
    return named != 0 || group->heard.guarded != 0 || group->own != NULL || group->ending;
}

void table_sweep(struct table *table)
{
    uint32_t count = table->count;
    if (count < 2 * table->count_swept + SWEEP_COUNT_MIN)
        return;
    struct map places;
    map_init(&places, table->heap);
    if (!map_reserve(&places, count))
        return;
    map_free(&table->places);
    table->places = places;
    table->recent = NULL;
    table->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (in_use(table->groups[i]))
            enter(table, table->groups[i]);
        else
            heap_free(table->heap, table->groups[i]);
    }
    table->count_swept = table->count;
}

void table_list(struct table *table, struct group *group, enum chore chore)
{
    if (group->listed[chore])
        return;
    group->listed[chore] = true;
    group->next[chore] = NULL;
    if (table->first[chore] == NULL)
        table->first[chore] = group;
    else
        table->last[chore]->next[chore] = group;
    table->last[chore] = group;
}

struct group *table_take(struct table *table, enum chore chore)
{
    struct group *group = table->first[chore];
    if (group != NULL) {
        table->first[chore] = group->next[chore];
        group->listed[chore] = false;
    }
    return group;
}
