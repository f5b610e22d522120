/* Choosing among the survivors' copies (copies.h). */
#include "cli/backup/copies.h"

#include "base/array.h"
#include "cli/backup/backup_time.h"
#include "service/directory/directory_shards.h"

struct copy {
    struct revival *revival;
    struct revival_status status;
    const char *path;
};

void copies_add(struct copies *copies, struct node *node, const char *path)
{
    for (uint32_t place = 0, group; node_group_number(node, place, &group); place++) {
        struct revival *revival = revival_salvage(node, group, moving_heap());
        if (node_failure(node) != NULL)
            moving_fail("%s: %s", path, node_failure(node));
        moving_require_memory(revival == NULL ||
                              array_append(moving_heap(), &copies->list, &copies->count, &copies->capacity,
                                           (struct copy){revival, revival_status(revival), path}));
    }
}

/* A deposed leader's log may be the longer, but not the younger. One that ends with its checkpoint tells no time. */
static bool is_ahead(const struct revival_status *one, const struct revival_status *other)
{
    bool timed = one->time_ns != 0 && other->time_ns != 0 && one->time_ns != other->time_ns;
    if (one->origin->group != other->origin->group) /* an heir has a higher number than its ancestors */
        return one->origin->group > other->origin->group;
    return timed ? one->time_ns > other->time_ns : one->index > other->index;
}

static const struct copy *later_of(const struct copy *best, const struct copy *copy)
{
    return best == NULL || is_ahead(&copy->status, &best->status) ? copy : best;
}

/* NULL: there is none. A copy that has executed nothing does not count. */
static const struct copy *youngest(const struct copies *copies, uint32_t group)
{
    const struct copy *best = NULL;
    for (uint32_t i = 0; i < copies->count; i++)
        if (copies->list[i].status.origin->group == group && copies->list[i].status.index > 0)
            best = later_of(best, &copies->list[i]);
    return best;
}

static const struct copy *latest_with_slots(const struct copies *copies, const struct directory_shard *slots)
{
    const struct copy *best = NULL;
    for (uint32_t i = 0; i < copies->count; i++) {
        const struct revival_status *status = &copies->list[i].status;
        if ((status->origin->group == 0 || status->origin->is_shard) && status->index > 0 &&
            status->origin->first_slot <= slots->first_slot && status->kept_end >= slots->end_slot)
            best = later_of(best, &copies->list[i]);
    }
    return best;
}

static struct revival *take(const struct copy *copy, const char *name)
{
    const struct revival_status *status = &copy->status;
    if (strcmp(name, status->origin->name) != 0)
        moving_say("group %s: no copy of it is left, so its keys come from a copy of %s from before the split", name,
                   status->origin->name);
    moving_say("group %s: %s reaches index %" PRIu64 " (%s); what was written later is lost", name, copy->path,
               status->index, status->time_ns != 0 ? time_text(status->time_ns).text : "its checkpoint");
    return copy->revival;
}

struct revival *copies_choose_first(const struct copies *copies)
{
    const struct copy *best = youngest(copies, 0);
    if (best == NULL)
        moving_fail("these directories have nothing of group default; take another node's, or restore a backup");
    return take(best, "default");
}

static bool may_be_empty(const struct copies *copies, const char *name)
{
    for (const char *at = copies->empty; at != NULL && *at != '\0'; at += strspn(at, ",")) {
        if (span_equal(span_of(at, strcspn(at, ",")), span_string(name)))
            return true;
        at += strcspn(at, ",");
    }
    return false;
}

/* A shard's own copy lacks slots if it has been split later than the copy of `default` ends. */
static struct revival *state_of_shard(const struct copies *copies, const struct directory_group *shard)
{
    const struct copy *best = latest_with_slots(copies, &shard->shard), *own = youngest(copies, shard->number);
    if (best != NULL)
        return take(best, shard->name);
    uint32_t first = own != NULL ? own->status.kept_end : shard->shard.first_slot, last = shard->shard.end_slot - 1;
    if (!may_be_empty(copies, shard->name))
        moving_fail("these directories have nothing of slots %" PRIu32 " to %" PRIu32 " of %s; add the data directory "
                    "of one of its members, restore a backup, or give up their keys with --empty %s",
                    first, last, shard->name, shard->name);
    moving_say("group %s: the keys of slots %" PRIu32 " to %" PRIu32 " are lost", shard->name, first, last);
    return own != NULL ? take(own, shard->name) : NULL;
}

static struct revival *state_of(void *context, const struct directory_group *group)
{
    const struct copies *copies = context;
    if (directory_is_shard(group))
        return state_of_shard(copies, group);
    const struct copy *best = youngest(copies, group->number);
    if (best == NULL && !may_be_empty(copies, group->name))
        moving_fail("these directories have nothing of group %s; add that of one of its members, or give up its data "
                    "with --empty %s",
                    group->name, group->name);
    return best != NULL ? take(best, group->name) : NULL;
}

static bool has_taken_slots(void *context, const struct directory_group *heir)
{
    const struct copy *parent = youngest(context, heir->shard.parent);
    return youngest(context, heir->number) != NULL ||
           (parent != NULL && parent->status.kept_end < heir->shard.end_slot);
}

struct group_source copies_source(struct copies *copies)
{
    return (struct group_source){copies, state_of, has_taken_slots};
}
