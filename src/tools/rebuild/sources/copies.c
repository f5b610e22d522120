/* Taking the survivors' copies (copies.h). */
#include "tools/rebuild/sources/copies.h"

#include "base/array.h"
#include "tools/backup/backup_time.h"
#include "tools/rebuild/sources/wholeness.h"
#include "service/directory/directory_shards.h"

static void require(bool done, const struct node *node, const char *path)
{
    if (node_failure(node) != NULL)
        moving_fail("%s: %s", path, node_failure(node));
    moving_require_memory(done);
}

static void find_groups(struct salvage *salvage, struct node *node, const char *path)
{
    uint32_t said = 0;
    while (node_finding(node, said) != NULL)
        said++;
    bool found = salvage_find_groups(salvage, node);
    for (; node_finding(node, said) != NULL; said++)
        moving_say("%s: %s", path, node_finding(node, said));
    if (node_begins_anew(node))
        moving_fail("%s has lost the file groups, and data of a group too; start its node, which names that loss",
                    path);
    require(found && learner_checkpoints_add(&salvage->learners, node, moving_heap()), node, path);
}

void copies_add(struct copies *copies, struct node *const *nodes, char *const *paths, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        require(salvage_add_first(&copies->salvage, nodes[i], paths[i], moving_heap()), nodes[i], paths[i]);
    for (uint32_t i = 0; i < count; i++)
        find_groups(&copies->salvage, nodes[i], paths[i]);
    for (uint32_t i = 0; i < count; i++)
        require(salvage_add(&copies->salvage, nodes[i], paths[i], moving_heap()), nodes[i], paths[i]);
}

static void note_taken(struct copies *copies, const struct salvaged_copy *copy)
{
    for (uint32_t i = 0; i < copies->taken_count; i++)
        if (copies->taken[i] == copy)
            return;
    moving_require_memory(
        array_append(moving_heap(), &copies->taken, &copies->taken_count, &copies->taken_capacity, copy));
}

static struct revival *take(struct copies *copies, const struct salvaged_copy *copy, const char *name)
{
    const struct revival_status *status = &copy->status;
    note_taken(copies, copy);
    moving_say("group %s: %s reaches index %" PRIu64 " (%s); what was written later is lost", name, copy->source,
               status->index, status->time_ns != 0 ? time_text(status->time_ns).text : "its checkpoint");
    return copy->revival;
}

/* A wrong name loses nothing, since a group without a copy is refused until it is named. It may also be that of a group
 * which was dropped, or created after the survivors had stopped. */
static void warn_of_empty(const struct copies *copies, const struct directory *directory)
{
    for (const char *at = copies->empty; at != NULL && *at != '\0'; at += strspn(at, ",")) {
        struct span name = span_of(at, strcspn(at, ","));
        if (span_equal(name, span_string("default")))
            moving_say("warning: --empty: group default keeps its data, since it lists the other groups");
        else if (name.size > 0 && directory_find(directory, name) == NULL)
            moving_say("warning: --empty: these directories know of no group %s, so the new cluster has none",
                       moving_quoted(name));
        at += name.size;
    }
}

static struct revival *choose_first(struct copies *copies)
{
    const struct salvaged_copy *best = salvage_of_group(&copies->salvage, 0);
    if (best == NULL)
        moving_fail("these directories have nothing of group default; take another node's, or restore a backup");
    warn_of_empty(copies, best->status.directory);
    return take(copies, best, "default");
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

/* A node's log keeps the records of a group for a while after the node has left it, and the group went on elsewhere. */
static struct revival *take_listed(struct copies *copies, const struct salvaged_copy *copy, const char *name)
{
    if (copy->may_be_left && !may_be_empty(copies, name))
        moving_fail(
            "%s has lost the file groups, and its node seems to have left group %s, so its copy may be old; add "
            "the data directory of a member, restore a backup, or go on from that copy with --empty %s",
            copy->source, copy->status.origin->name, name);
    return take(copies, copy, name);
}

/* Whether a lost shard loses any keys shows only when the slots are settled. */
static struct revival *state_of(void *context, const struct directory_group *group)
{
    struct copies *copies = context;
    const struct salvaged_copy *best = salvage_of_group(&copies->salvage, group->number);
    if (best == NULL && !directory_is_shard(group) && !may_be_empty(copies, group->name))
        moving_fail("these directories have nothing of group %s; add that of one of its members, or give up its data "
                    "with --empty %s",
                    group->name, group->name);
    return best != NULL ? take_listed(copies, best, group->name) : NULL;
}

static struct revival *other_state(void *context, uint32_t place, const struct directory *directory, bool *is_spare)
{
    const struct salvage *salvage = &((const struct copies *)context)->salvage;
    enum salvaged_use use = salvage_use(salvage, &salvage->list[place], directory);
    *is_spare = use == SALVAGED_SPARE;
    return use == SALVAGED_SPARE || use == SALVAGED_UNLISTED ? salvage->list[place].revival : NULL;
}

static void take_other(void *context, uint32_t place, const char *name)
{
    struct copies *copies = context;
    (void)take_listed(copies, &copies->salvage.list[place], name);
}

static void give_up_slots(void *context, const char *slots, const char *name)
{
    if (!may_be_empty(context, name))
        moving_fail("these directories have nothing of %s of %s; add the data directory of one of its members, restore "
                    "a backup, or give up their keys with --empty %s",
                    slots, name, name);
}

static bool has_taken_slots(void *context, const struct directory_group *heir)
{
    const struct copies *copies = context;
    return salvage_has_split(&copies->salvage, heir);
}

static bool accepts(void *context, struct histories *histories, struct directory *former)
{
    const struct copies *copies = context;
    return copies->may_tear || wholeness_check(copies, histories, former);
}

struct group_source copies_source(struct copies *copies)
{
    return (struct group_source){.first = choose_first(copies),
                                 .context = copies,
                                 .state_of = state_of,
                                 .has_taken_slots = has_taken_slots,
                                 .other_count = copies->salvage.count,
                                 .other_state = other_state,
                                 .take_other = take_other,
                                 .give_up_slots = give_up_slots,
                                 .accepts = accepts};
}
