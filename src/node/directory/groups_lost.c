/* What a node does when it has lost its note of the groups (node_groups.c), or the commands that created some of them.
 *
 * If the note is lost, the groups that have something on the disk are undecided: neither hosted nor forgotten,
 * until the directory has come to the number of the youngest of them. Since numbers only rise, it then lists each of
 * them or it was dropped. Members are restored from the disk then; those of which there is nothing start amnesiac.
 * A node that is alone first executes its whole log, since it would take the remains of a dropped group for a loss.
 * It may have lost the commands that created some of them. It gives those groups up. */
#include "node/directory/hosting.h"

#include "base/array.h"
#include "base/panic.h"
#include "node/succession/succession.h"

void node_groups_lost(struct node *node, const uint32_t *groups, uint32_t count)
{
    /* At a node that is alone, a member without anything on the disk can have promised nothing to others. */
    node->first_from = node_is_alone(node) ? 0 : FIRST_FROM_UNKNOWN;
    for (uint32_t i = 0; i < count; i++)
        if (node_member_of(node, groups[i]) == NULL && !node_is_undecided(node, groups[i]))
            invariant(array_append(node->heap, &node->undecided, &node->undecided_count, &node->undecided_capacity,
                                   groups[i]),
                      "the list of groups has room in the node's heap");
}

static bool decides(const struct node *node, const struct directory *directory)
{
    for (uint32_t i = 0; i < node->undecided_count; i++)
        if (node->undecided[i] >= directory->next_number)
            return false;
    return true;
}

/* May the rest of the log still drop an undecided group? What clients have added since the start is not waited for. */
static bool awaits_replay(const struct node *node)
{
    const struct member *first = node->members[0];
    if (node->undecided_count == 0 || !node_is_alone(node) || first->protocol->traits.quorum == NULL)
        return false;
    uint64_t end = hosting_of(node)->replay_end;
    return first->state_index < last_index_of(first) && (end == 0 || first->state_index < end);
}

/* A later version than the one that is noted, which may be followed. */
bool node_directory_is_news(const struct node *node, const struct directory *directory)
{
    return directory != NULL && directory->version > node->directory.version && decides(node, directory) &&
           !awaits_replay(node);
}

bool node_groups_salvage(struct node *node, const struct directory *directory)
{
    if (node->undecided_count == 0)
        return true;
    if (!directory_copy(&node->directory, directory))
        return false;
    for (uint32_t i = 0; i < node->directory.count && !node->failed; i++) {
        const struct directory_group *group = &node->directory.groups[i];
        if (node_is_undecided(node, group->number) && !node_add_group(node, group))
            node_fail(node, "group %s cannot be restored: this build lacks its protocol or service, or memory is short",
                      group->name, OK);
    }
    return !node->failed;
}

/* Nothing tells any more what the groups were that the directory has not come to. Their numbers count as used. */
static bool give_up_undecided(struct node *node, const struct directory *directory)
{
    struct member *first = node->members[0];
    struct directory next;
    directory_init(&next, node->heap);
    bool done = directory_copy(&next, directory);
    for (uint32_t i = 0; done && i < node->undecided_count; i++) {
        uint32_t group = node->undecided[i];
        uint64_t youngest = 0;
        if (group < directory->next_number)
            continue;
        done = checkpoint_set_aside(node->disk, group, 0, &youngest) == OK;
        if (next.next_number <= group)
            next.next_number = group + 1;
    }
    next.version++;
    done = done && kv_groups_put_directory(first->service, first->service_self, &next);
    if (done)
        node_find(node, "groups that were created after the damage are given up; their checkpoints are kept as "
                        "damaged-...");
    directory_free(&next);
    return done;
}

/* A node that is alone, and went on without data that was lost (node_restore.c): that all is executed again and the
 * directory is still older than the note, or than the undecided groups, can have no other reason. The groups of a note
 * are still there, so the note holds. What fails here is tried again in the next turn. */
const struct directory *node_directory_kept(struct node *node, const struct directory *directory)
{
    struct member *first = node->members[0];
    if (!node_is_alone(node) || directory == NULL)
        return directory;
    bool gives_up = node->inventory.loss_count > 0 && !decides(node, directory);
    if (!gives_up && directory->version >= node->directory.version)
        return directory;
    if (first->orderer != node->options->id || first->state_index < last_index_of(first))
        return directory;
    if (gives_up ? give_up_undecided(node, directory)
                 : kv_groups_put_directory(first->service, first->service_self, &node->directory))
        node_checkpoint_ask(node, first->spec->group); /* no record leads to that directory */
    return directory;
}
