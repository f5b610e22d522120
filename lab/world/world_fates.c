/* Fates of messages. */
#include "lab/world/world_fates.h"

#include "base/hash.h"
#include "base/panic.h"

void fates_init(struct fates *fates, struct heap *heap)
{
    map_init(&fates->places, heap);
    plan_init(&fates->items, heap);
}

void fates_free(struct fates *fates)
{
    map_free(&fates->places);
    plan_free(&fates->items);
}

/* The key that the message is under, or would be. */
static uint64_t key_of(const struct fates *fates, uint32_t node, uint32_t other, uint64_t number)
{
    uint64_t key = hash_mix((uint64_t)node << 32 | other, number);
    for (uint32_t place; (place = map_get(&fates->places, key)) != MAP_NONE; key++) {
        const struct plan_item *item = &fates->items.items[place];
        if (item->node == node && item->other == other && item->number == number)
            break;
    }
    return key;
}

void fates_add(struct fates *fates, const struct plan_item *item)
{
    uint32_t *place = map_at(&fates->places, key_of(fates, item->node, item->other, item->number));
    invariant(place != NULL, "the world's region has room for the fates of its messages");
    if (*place != MAP_NONE)
        return;
    *place = fates->items.count;
    plan_add(&fates->items, item);
}

const struct plan_item *fates_find(const struct fates *fates, uint32_t node, uint32_t other, uint64_t number)
{
    if (fates->items.count == 0)
        return NULL;
    uint32_t place = map_get(&fates->places, key_of(fates, node, other, number));
    return place != MAP_NONE ? &fates->items.items[place] : NULL;
}
