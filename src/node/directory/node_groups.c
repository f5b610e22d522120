/* Groups that come and go while the node runs.
 *
 * The directory of groups is replicated state in the node's first group (service/directory/). The node follows it: when
 * the directory there is of a later version than the one that it knows, it first notes the new one in the file
 * "groups", durably, and only then drops members that are no longer listed and makes those that are new. So
 *
 *   - a restart knows which members it has before it reads the log: a member stores nothing before it is in the note;
 *   - a crash between note and deed is made good at the next start, which makes every member of the note and removes
 *     what is left of others (records, checkpoints);
 *   - a directory that is still catching up after a restart (its version is lower than the note's) takes nothing away.
 *
 * The note has the whole directory. So with many shards, changes to those that the node does not host are followed at
 * once and noted some seconds later, together. A node that starts without them finds them in its first group again. */
#include "node/directory/hosting.h"

#include <string.h>

#include "base/time.h"
#include "node/directory/directory_rules.h"
#include "node/gateway/gateway.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_reroute.h"
#include "node/memory/suspend.h"
#include "node/node_copy.h"
#include "node/succession/succession.h"
#include "service/directory/directory_shards.h"

enum { LAZY_S = 5 };

/* ---- following the directory ---- */

bool node_has_directory(const struct node *node)
{
    return node->options->groups_max > 0 && !node_learns_directory(node);
}

bool node_copy_directory_version(const struct node *node, uint64_t index, uint64_t *version)
{
    uint64_t reached;
    if (!node_copy_index(node, 0, &reached) || reached == NODE_INDEX_UNKNOWN || reached < index)
        return false;
    const struct member *first = node_member_of(node, 0);
    const struct directory *directory = kv_groups_directory(first->service, first->service_self);
    if (directory != NULL)
        *version = directory->version;
    return directory != NULL;
}

/* A node that lost its disk learns here up to where it may have promised something. */
static uint64_t bound_of_promises(const struct node *node)
{
    if (node->first_from != FIRST_FROM_UNKNOWN)
        return node->first_from;
    if (node_entered_index(node) != 0)
        return node_entered_index(node);
    const struct member *first = node->members[0];
    struct member_status status;
    member_status(first, &status);
    return first->started && status.voter && first->adopting.phase == ADOPT_NONE ? status.last_index
                                                                                 : FIRST_FROM_UNKNOWN;
}

/* Where the note was lost, what the disk has of a group tells whether the node has a seat. */
static bool concerns(const struct node *node, const struct directory_group *group)
{
    if (group == NULL)
        return false;
    if (node_learns_directory(node))
        return node_learn_suits(node, group);
    return node_is_to_host(node, group) || node_is_undecided(node, group->number);
}

/* True when every group of the directory that this node is in is hosted. */
static bool do_as_noted(struct node *node)
{
    for (uint32_t i = node->member_count; i > 1; i--)
        if (node->members[i - 1]->home != NULL &&
            !concerns(node, directory_find_number(&node->directory, node->members[i - 1]->spec->group)))
            node_drop_member(node, i - 1);
    for (uint32_t i = node->suspended_count; i > 0; i--)
        if (!concerns(node, directory_find_number(&node->directory, node->suspended[i - 1].group)))
            node_drop_suspended(node, i - 1);
    bool all = true;
    for (uint32_t i = 0; i < node->directory.count; i++) {
        const struct directory_group *group = &node->directory.groups[i];
        if (!concerns(node, group) || node_member_of(node, group->number) != NULL ||
            node_has_suspended(node, group->number))
            continue;
        if (!node_add_group(node, group) || node->failed)
            all = false;
    }
    for (uint32_t i = 0; all && i < node->undecided_count; i++)
        if (node_member_of(node, node->undecided[i]) == NULL && !node_has_suspended(node, node->undecided[i]))
            node_forget_group_files(node, node->undecided[i]);
    if (all)
        node->undecided_count = 0;
    return all;
}

static bool is_same_shard(const struct directory_group *group, const struct directory_group *other)
{
    return other != NULL && group->shard.standing == other->shard.standing &&
           group->shard.end_slot == other->shard.end_slot && group->shard.first_slot == other->shard.first_slot &&
           group->shard.transfer == other->shard.transfer;
}

/* Has the directory only gained or changed shards, none of which this node hosts or is to host? */
static bool concerns_others_alone(const struct node *node, const struct directory *directory)
{
    const struct directory *noted = &node->directory;
    if (!directory_has_many_shards(noted) || node->undecided_count > 0 || directory->count < noted->count ||
        directory->groups[noted->count - 1].number != noted->groups[noted->count - 1].number ||
        directory->client_count != noted->client_count ||
        memcmp(directory->clients, noted->clients, noted->client_count * sizeof *noted->clients) != 0)
        return false;
    for (uint32_t i = noted->count; i < directory->count; i++)
        if (!directory_is_shard(&directory->groups[i]) || node_is_to_host(node, &directory->groups[i]))
            return false;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct directory_group *group = directory_find_number(noted, node->members[i]->spec->group);
        if (group != NULL && !is_same_shard(group, directory_find_number(directory, group->number)))
            return false;
    }
    return true;
}

static bool lazy_note_is_due(const struct node *node)
{
    return hosting_of(node)->lazy_ns != 0 && hosting_of(node)->lazy_ns <= node->now_ns;
}

/* The files of a group go with the note that no longer lists it. */
static bool drops_too_early(struct node *node, const struct directory *directory)
{
    for (uint32_t i = 1; i < node->member_count; i++)
        if (node->members[i]->home != NULL && directory_find_number(directory, node->members[i]->spec->group) == NULL &&
            parts_keep_stream(node->members[i], STREAM_DROPPED))
            return true;
    return false;
}

static void follow(struct node *node, const struct directory *directory)
{
    bool newer = node_directory_is_news(node, directory);
    uint64_t bound = bound_of_promises(node);
    bool is_lazy = newer && concerns_others_alone(node, directory);
    if (is_lazy)
        node_tell_ended_transfers(node, directory);
    if (is_lazy && directory_copy(&node->directory, directory)) {
        newer = false;
        if (hosting_of(node)->lazy_ns == 0)
            hosting_of(node)->lazy_ns = node->now_ns + LAZY_S * NS_PER_S;
    }
    if (lazy_note_is_due(node) && node_groups_note(node, node->first_from) != OK)
        hosting_of(node)->lazy_ns = node->now_ns + LAZY_S * NS_PER_S;
    if (!newer && node->undecided_count > 0 && !hosting_of(node)->groups_undone)
        return;
    if (!newer && bound == node->first_from && !hosting_of(node)->groups_undone &&
        node_known_note_ns(node) > node->now_ns)
        return;
    if (hosting_of(node)->groups_again_ns > node->now_ns)
        return;
    node_wake_parts(node);
    bool waits = newer && drops_too_early(node, directory);
    newer &= !waits;
    if (newer || bound != node->first_from || !node_known_is_noted(node)) {
        /* The disk is full, say: what is not noted is not done. */
        if (node_groups_write_note(node, newer ? directory : &node->directory, bound) != OK) {
            hosting_of(node)->groups_undone = true;
            hosting_of(node)->groups_again_ns = node->now_ns + RETRY_S * NS_PER_S;
            return;
        }
    }
    node_enrol_clients(node);
    hosting_of(node)->groups_undone = !do_as_noted(node) || waits;
    int64_t again_ns = waits ? STREAM_KEPT_MS * NS_PER_MS : RETRY_S * NS_PER_S;
    hosting_of(node)->groups_again_ns = hosting_of(node)->groups_undone ? node->now_ns + again_ns : 0;
}

/* At a client's node: what was heard is done, without a note. */
static void follow_heard(struct node *node)
{
    bool news = node_learn_turn(node);
    if (!news && (!hosting_of(node)->groups_undone || hosting_of(node)->groups_again_ns > node->now_ns))
        return;
    node_wake_parts(node);
    hosting_of(node)->groups_undone = !do_as_noted(node);
    hosting_of(node)->groups_again_ns = hosting_of(node)->groups_undone ? node->now_ns + RETRY_S * NS_PER_S : 0;
}

/* ---- the part ---- */

static void node_groups_turn(struct node *node)
{
    node_suspend_turn(node);
    if (node->failed)
        return;
    if (node_learns_directory(node))
        follow_heard(node);
    if (!node_has_directory(node)) {
        if (node_known_note_ns(node) <= node->now_ns && node_groups_note(node, node->first_from) != OK)
            node_known_note_later(node, node->now_ns + RETRY_S * NS_PER_S);
        return;
    }
    const struct member *first = node->members[0];
    if (hosting_of(node)->leaving_count > 0)
        node_end_leaving(node);
    if (node->undecided_count > 0 && first->started && hosting_of(node)->replay_end == 0)
        hosting_of(node)->replay_end = last_index_of(first);
    follow(node, node_directory_kept(node, kv_groups_directory(first->service, first->service_self)));
}

static bool node_groups_wants_turn(const struct node *node)
{
    if (node_learn_has_news(node) || node_lacks_memory(node))
        return true;
    if (!node_has_directory(node))
        return false;
    for (uint32_t i = 0; i < hosting_of(node)->leaving_count; i++)
        if (!disk_holds(hosting_of(node)->leaving[i]))
            return true;
    const struct member *first = node->members[0];
    const struct directory *directory = kv_groups_directory(first->service, first->service_self);
    return node_directory_is_news(node, directory) && hosting_of(node)->groups_again_ns <= node->now_ns;
}

/* The first group's state may also be behind the note, while it executes its log again. */
static bool differs_from_note(const struct node *node)
{
    const struct member *first = node->members[0];
    const struct directory *directory = kv_groups_directory(first->service, first->service_self);
    return directory != NULL && directory->version != node->directory.version;
}

static int64_t idle_until_ns(const struct node *node)
{
    const struct hosting *hosting = hosting_of(node);
    if (node->suspended_count > 0 || node->undecided_count > 0 || hosting->leaving_count > 0 ||
        hosting->groups_undone || (node_has_directory(node) && differs_from_note(node)))
        return PART_BUSY;
    bool awaits_bound = node_has_directory(node) && node->first_from == FIRST_FROM_UNKNOWN;
    return awaits_bound || node_learns_directory(node) ? PART_STEADY : PART_IDLE;
}

static void after_bundle(struct member *member, const struct effect_deliver *deliver)
{
    struct node *node = member->node;
    (void)deliver;
    if (member == node->members[0] && node_has_directory(node) && differs_from_note(node))
        node_wake_parts(node);
}

static int64_t node_groups_next_ns(const struct node *node)
{
    int64_t next = node->arriving                    ? INT64_MAX
                   : hosting_of(node)->groups_undone ? hosting_of(node)->groups_again_ns
                   : node_known_is_noted(node)       ? INT64_MAX
                                                     : node_known_note_ns(node);
    if (hosting_of(node)->lazy_ns != 0 && hosting_of(node)->lazy_ns < next)
        next = hosting_of(node)->lazy_ns;
    if (node->suspended_count > 0 && hosting_of(node)->suspended_ns < next)
        next = hosting_of(node)->suspended_ns;
    if (!node_learns_directory(node) || node_learn_next_ns(node) > next)
        return next;
    return node_learn_next_ns(node);
}

static void closing(struct node *node)
{
    for (uint32_t i = 0; i < hosting_of(node)->leaving_count; i++) {
        member_close_files(hosting_of(node)->leaving[i]);
        member_free_regions(hosting_of(node)->leaving[i]);
    }
}

static const char *member_check(struct member *member)
{
    const struct node *node = member->node;
    if (node_member_of(node, member->spec->group) != member)
        return "DIRECTORY-1 a member is not found under the number of its group";
    if (member->home != NULL && directory_find_number(&node->directory, member->spec->group) == NULL)
        return "DIRECTORY-2 a member is hosted whose group is not in the recorded directory";
    return NULL;
}

const struct node_part directory_part = {
    .name = "directory",
    .rules = RULE_LIST(DIRECTORY_RULES),
    .member_check = member_check,
    .node_state_size = sizeof(struct hosting),
    .on_node = {[NODE_CLOSING] = closing, [TURN_HOSTING] = node_groups_turn},
    .next_ns = node_groups_next_ns,
    .wants_turn = node_groups_wants_turn,
    .idle_until_ns = idle_until_ns,
    .after_bundle = after_bundle,
    .disk_complete = node_leaving_complete,
};
