/* Choosing among the survivors' copies (salvage.h). */
#include "node/backup/salvage.h"

#include "base/array.h"
#include "node/directory/directory.h"
#include "service/directory/kv_groups.h"

static bool has_copy(const struct salvage *salvage, const struct node *node, uint32_t group)
{
    for (uint32_t i = 0; i < salvage->count; i++)
        if (salvage->list[i].node == node && salvage->list[i].status.origin->group == group)
            return true;
    return false;
}

static bool has_slots(const struct salvaged_copy *copy)
{
    return copy->status.origin->service == &kv_groups_service &&
           (copy->status.origin->group == 0 || copy->status.origin->is_shard);
}

static bool add_copy(struct salvage *salvage, struct node *node, uint32_t group, const char *source, struct heap *heap)
{
    struct salvaged_copy copy = {.node = node, .source = source};
    copy.revival = revival_salvage(node, group, &salvage->learners, heap, &copy.tail);
    if (node_failure(node) != NULL)
        return false;
    if (copy.revival == NULL)
        return true;
    /* The inventory is written after the fact, so it may still list a group that the node has left. */
    copy.may_be_left = node_is_undecided(node, group) &&
                       (node_kept_group(node, group) == NULL || revival_is_left(copy.revival));
    copy.status = revival_status(copy.revival);
    if (has_slots(&copy)) {
        const struct shard_claim claim = revival_claim(copy.revival, false);
        copy.generation = kv_shard_generation(&claim.state);
        copy.kept_end = kv_shard_kept_end(&claim.state);
    }
    return array_append(heap, &salvage->list, &salvage->count, &salvage->capacity, copy);
}

bool salvage_add_first(struct salvage *salvage, struct node *node, const char *source, struct heap *heap)
{
    return add_copy(salvage, node, 0, source, heap);
}

bool salvage_find_groups(const struct salvage *salvage, struct node *node)
{
    const struct salvaged_copy *first = salvage_of_group(salvage, 0);
    return first == NULL || node_groups_salvage(node, first->status.directory);
}

bool salvage_add(struct salvage *salvage, struct node *node, const char *source, struct heap *heap)
{
    for (uint32_t place = 0, group; node_group_number(node, place, &group); place++)
        if (!has_copy(salvage, node, group) && !add_copy(salvage, node, group, source, heap))
            return false;
    return true;
}

static bool is_ahead(const struct salvaged_copy *one, const struct salvaged_copy *other)
{
    return log_tail_is_ahead(&one->tail, &other->tail);
}

static const struct salvaged_copy *later_of(const struct salvaged_copy *best, const struct salvaged_copy *copy)
{
    if (best != NULL && best->may_be_left && !copy->may_be_left)
        return is_ahead(best, copy) ? best : copy;
    return best == NULL || is_ahead(copy, best) ? copy : best;
}

const struct salvaged_copy *salvage_of_group(const struct salvage *salvage, uint32_t group)
{
    const struct salvaged_copy *best = NULL;
    for (uint32_t i = 0; i < salvage->count; i++)
        if (salvage->list[i].status.origin->group == group && salvage->list[i].status.index > 0)
            best = later_of(best, &salvage->list[i]);
    return best;
}

/* Copies of one group with the same generation have the same slots, except that a parent drops those of its heir. */
static const struct salvaged_copy *latest_alike(const struct salvage *salvage, const struct salvaged_copy *copy)
{
    const struct salvaged_copy *best = NULL;
    for (const struct salvaged_copy *at = salvage->list; at < salvage->list + salvage->count; at++)
        if (at->status.origin->group == copy->status.origin->group && at->status.index > 0 &&
            at->generation == copy->generation && at->kept_end == copy->kept_end)
            best = later_of(best, at);
    return best;
}

/* A copy that is behind and yet has a higher generation is a deposed leader's, whose last decision never counted. */
enum salvaged_use salvage_use(const struct salvage *salvage, const struct salvaged_copy *copy,
                              const struct directory *directory)
{
    uint32_t group = copy->status.origin->group;
    const struct salvaged_copy *latest = salvage_of_group(salvage, group);
    if (!has_slots(copy) || latest == NULL)
        return SALVAGED_UNUSED;
    if (copy != latest) {
        bool differs = copy->generation < latest->generation ||
                       (copy->generation == latest->generation && copy->kept_end > latest->kept_end);
        return differs && copy == latest_alike(salvage, copy) ? SALVAGED_SPARE : SALVAGED_UNUSED;
    }
    if (group == 0 || directory_find_number(directory, group) != NULL)
        return SALVAGED_LISTED;
    return group >= directory->next_number ? SALVAGED_UNLISTED : SALVAGED_SPARE;
}

bool salvage_has_split(const struct salvage *salvage, const struct directory_group *heir)
{
    const struct salvaged_copy *parent = salvage_of_group(salvage, heir->shard.parent);
    return salvage_of_group(salvage, heir->number) != NULL ||
           (parent != NULL && parent->kept_end < heir->shard.end_slot);
}
