/* The blocks that two rows share (items_shared.h).
 *
 * Both trees are opened from the top, a height at a time. A node that both have is a run, and is not opened. No change
 * of a row reorders its blocks, so shared ones come in the same order in both. */
#include "service/kv/store/items_shared.h"

#include "base/array.h"
#include "base/map.h"
#include "service/kv/store/items_node.h"

/* The nodes of one tree that are not known to be shared. They have one height, and ascend. */
struct frontier {
    struct place {
        const struct item_node *node; /* NULL: it has turned out to be shared */
        uint64_t rank;
    } * places;
    uint32_t count, capacity;
    unsigned height;
};

static bool open_all(struct frontier *frontier, struct heap *heap)
{
    struct frontier below = {.height = frontier->height - 1};
    bool fits = true;
    for (const struct place *place = frontier->places; place < frontier->places + frontier->count; place++) {
        uint64_t rank = place->rank;
        for (uint32_t i = 0; place->node != nullptr && i < place->node->count; i++) {
            const struct item_child *child = &as_branch(place->node)->children[i];
            fits = fits &&
                   array_append(heap, &below.places, &below.count, &below.capacity, (struct place){child->node, rank});
            rank += child->count;
        }
    }
    heap_free(heap, frontier->places);
    *frontier = below;
    return fits;
}

/* Merges the runs of one height with those of the heights above. */
static bool merge(struct shared_runs *all, const struct shared_runs *more, struct heap *heap)
{
    if (!array_reserve(heap, &all->list, &all->capacity, (uint64_t)all->count + more->count))
        return false;
    for (uint32_t old = all->count, new = more->count; new > 0;) {
        bool takes_old = old > 0 && all->list[old - 1].one > more->list[new - 1].one;
        struct shared_run *to = &all->list[old + new - 1];
        *to = takes_old ? all->list[--old] : more->list[--new];
    }
    all->count += more->count;
    return true;
}

static bool match(struct frontier *one, struct frontier *other, struct heap *heap, struct shared_runs *all)
{
    struct shared_runs found = {};
    struct map places;
    map_init(&places, heap);
    bool fits = map_reserve(&places, other->count + 1);
    for (uint32_t i = 0; fits && i < other->count; i++)
        *map_at(&places, (uintptr_t)other->places[i].node) = i;
    for (struct place *place = one->places; fits && place < one->places + one->count; place++) {
        uint32_t at = map_get(&places, (uintptr_t)place->node);
        if (at == MAP_NONE)
            continue;
        const struct shared_run run = {place->rank, other->places[at].rank, count_below(place->node)};
        fits = array_append(heap, &found.list, &found.count, &found.capacity, run);
        place->node = other->places[at].node = nullptr;
    }
    fits = fits && merge(all, &found, heap);
    heap_free(heap, found.list);
    map_free(&places);
    return fits;
}

static bool begin(struct frontier *out, const struct items *row, struct heap *heap)
{
    *out = (struct frontier){.height = row->root->height};
    return array_append(heap, &out->places, &out->count, &out->capacity, (struct place){row->root, 0});
}

bool items_shared(const struct items *one, const struct items *other, struct heap *heap, struct shared_runs *out)
{
    struct frontier first = {}, second = {};
    *out = (struct shared_runs){};
    if (one->root == nullptr || other->root == nullptr)
        return true;
    bool fits = begin(&first, one, heap) && begin(&second, other, heap);
    while (fits && first.count > 0 && second.count > 0) {
        if (first.height != second.height) {
            fits = open_all(first.height > second.height ? &first : &second, heap);
            continue;
        }
        fits = match(&first, &second, heap, out);
        if (first.height == 0)
            break;
        fits = fits && open_all(&first, heap) && open_all(&second, heap);
    }
    heap_free(heap, first.places);
    heap_free(heap, second.places);
    return fits;
}
