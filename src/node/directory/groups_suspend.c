/* Suspends the members that do not fit into the node's memory, and resumes them when there is room again
 * (node/node_suspended.h).
 *
 * A suspended member stays in the note of the groups, so the next start restores it like any other. Its files go only
 * when its group is dropped, or this node has lost its seat. */
#include "node/directory/hosting.h"

#include <inttypes.h>

#include "base/array.h"
#include "base/panic.h"
#include "base/time.h"
#include "node/kernel/node_resident.h"
#include "node/memory/suspend.h"
#include "node/succession/succession.h"

static void put_aside(struct member *member, struct node_suspended suspended)
{
    struct node *node = member->node;
    invariant(array_append(node->heap, &node->suspended, &node->suspended_count, &node->suspended_capacity, suspended),
              "the list of groups has room in the node's heap");
    uint32_t place = 1;
    while (node->members[place] != member)
        place++;
    node_drop_member(node, place);
}

static uint64_t bytes_of(const struct member *member)
{
    return member->started ? member_resident_bytes(member) : member_loaded_bytes(member);
}

static void suspend_member(struct member *member)
{
    uint64_t executed = member_executed_index(member);
    node_find(member->node,
              "group %s is suspended here, since the groups' data does not fit into the node's %" PRIu64
              " MiB of memory. Nothing is lost. Delete data, or restart the node with more memory",
              member->spec->name, member->node->options->memory_bytes >> 20);
    put_aside(member,
              (struct node_suspended){.group = member->spec->group,
                                      .bytes = bytes_of(member),
                                      .executed = executed > member->noticed_index ? executed : member->noticed_index,
                                      .next_number = member->lanes[0].next_number,
                                      .mended_from = member->kept.mended_from,
                                      .awaits_checkpoint = member->kept.awaits_checkpoint});
}

int node_groups_load(struct opening *opening)
{
    return node_restore_checkpoints(opening, member_must_stop_loading);
}

void node_groups_suspend_unloaded(struct opening *opening)
{
    for (uint32_t i = opening->node->member_count; i > 0; i--)
        if (opening->restoring[i - 1].is_unloaded)
            suspend_member(opening->restoring[i - 1].member);
}

/* A start takes all records for durable. */
static bool can_resume(const struct node *node, const struct node_suspended *suspended)
{
    const struct directory_group *listed = directory_find_number(&node->directory, suspended->group);
    return listed != NULL && node_is_to_host(node, listed) && !node->arriving &&
           !node_group_is_leaving(node, suspended->group) &&
           wal_stored_position(node->wal, suspended->group) + 1 >= wal_next_position(node->wal, suspended->group) &&
           node_has_room_for(node, suspended->bytes);
}

static void resume(struct node *node, uint32_t place)
{
    enum { NUMBER_BITS = 44 }; /* no member asks so many questions */
    struct node_suspended was = node->suspended[place];
    struct member *member = node_host_group(node, directory_find_number(&node->directory, was.group));
    if (member == NULL)
        return;
    node->suspended[place] = node->suspended[--node->suspended_count];
    member->noticed_index = was.executed;
    member->lanes[0].next_number = member->lanes[0].first_incomplete = was.next_number;
    struct restoring restoring = {.member = member, .must_stop_loading = member_must_stop_loading};
    node_restore_suspended(&restoring, &was);
    if (restoring.is_unloaded || node->failed) { /* the rest of the turn must not note a damaged member as it is */
        was.bytes = bytes_of(member);
        put_aside(member, was);
        return;
    }
    bool has_forgotten = member_may_be_outdated(member, &node->identity) ||
                         (!restoring.has_state && node_group_was_lost(node, was.group));
    member_prepare_start(member, has_forgotten ? START_AMNESIAC : restoring.has_state ? START_RESTARTED : START_FIRST);
    member->counts.last_id = member->start.numbers_from = ++hosting_of(node)->resumed_count << NUMBER_BITS;
    node_find(node, "group %s is no longer suspended here, since there is room for it again", member->spec->name);
    hosting_of(node)->suspended_ns = node->now_ns; /* there may be room for another */
}

void node_drop_suspended(struct node *node, uint32_t place)
{
    uint32_t group = node->suspended[place].group;
    node->suspended[place] = node->suspended[--node->suspended_count];
    node->hosting_changes++;
    node_has_left_group(node, group);
    node_keep_hosted(node);
    if (!node_group_is_leaving(node, group))
        node_forget_group_files(node, group);
}

void node_suspend_turn(struct node *node)
{
    for (struct member *member; (member = node_member_to_suspend(node)) != NULL;)
        suspend_member(member);
    if (node->suspended_count == 0 || hosting_of(node)->suspended_ns > node->now_ns)
        return;
    hosting_of(node)->suspended_ns = node->now_ns + RETRY_S * NS_PER_S;
    for (uint32_t i = 0; i < node->suspended_count; i++)
        node_tell_suspended(node, node->suspended[i].group);
    for (uint32_t i = 0; i < node->suspended_count && !node->failed; i++) {
        if (can_resume(node, &node->suspended[i])) {
            resume(node, i);
            return;
        }
    }
}
