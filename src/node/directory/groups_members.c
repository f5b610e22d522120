/* Makes and drops a node's members of the groups that the directory lists (node_groups.c).
 *
 * Has a new member forgotten promises? Numbers of groups are never used again, so a node that kept its disk has never
 * been in a group that is new to its note: START_FIRST. A node that lost its disk may have been in any group that was
 * created up to the moment at which it was filled from the others: those members start amnesiac. `first_from` in the
 * note is that bound: node_entered_index of a learner, or else the last index of default's log when its member counted
 * again. Until the node has either, it is "no bound yet". */
#include "node/directory/hosting.h"

#include <string.h>

#include "base/array.h"
#include "base/hash.h"
#include "base/panic.h"
#include "base/sorted.h"
#include "node/gateway/gateway.h"
#include "node/kernel/node_first_level.h"
#include "node/kernel/node_parts.h"
#include "node/succession/succession.h"
#include "node/node_shards.h"
#include "protocol/registry.h"
#include "service/directory/directory_shards.h"
#include "service/registry.h"

/* ---- making ---- */

/* What a member that was made from the directory needs beside itself. */
struct home {
    struct member member;
    struct directory_group group;
    struct group_spec spec;
};

static void fill_spec(const struct node *node, struct home *home)
{
    const struct group_spec *first = &node->options->groups[0];
    const struct directory_group *group = &home->group;
    home->spec = (struct group_spec){
        .group = group->number,
        .name = group->name,
        .self = node->options->id,
        .members = group->members,
        .member_count = group->member_count,
        .k = group->k,
        .protocol = protocol_find(group->protocol),
        .service = service_find(group->service),
        .settings = directory_is_shard(group) ? first->settings : group->settings,
        .hash_key = {hash_mix(first->hash_key[0], group->number), hash_mix(first->hash_key[1], group->number)},
        .tuning = first->tuning,
        .rules_off = first->rules_off,
        .is_shard = directory_is_shard(group),
        .first_slot = group->shard.birth_slot};
    if (directory_is_shard(group)) /* keys and their values move between shards as they are */
        memcpy(home->spec.hash_key, first->hash_key, sizeof first->hash_key);
    if (spec_begins_empty(&home->spec)) /* a transfer waits for its first leader */
        home->spec.first = group->members[group->number % group->member_count];
    if (node_learns_directory(node))
        node_learn_spec(node, group, &home->spec);
}

/* This build may lack the protocol or service that a later one created the group with. */
static bool can_host(const struct node *node, const struct group_spec *spec)
{
    char why[REASON_SIZE];
    bool asks = node_learns_directory(node);
    return (spec->served_by != NULL) == asks && spec->protocol != NULL && spec->service != NULL &&
           spec_check(spec, why, sizeof why) == OK;
}

static void insert(struct node *node, struct member *member)
{
    sorted_insert(node->members + 1, node->member_count++ - 1, member, listed->spec->group > added->spec->group);
    node->hosting_changes++;
    node_awake_add(member);
}

uint64_t node_group_seed(uint64_t seed, uint32_t group)
{
    return hash_mix(seed, group);
}

struct member *node_host_group(struct node *node, const struct directory_group *group)
{
    if (node->member_count == NODE_MEMBERS_MAX)
        return NULL;
    struct home *home = heap_alloc_zero(node->heap, sizeof *home);
    if (home == NULL)
        return NULL;
    home->group = *group;
    fill_spec(node, home);
    uint64_t seed = node_group_seed(node->options->seed, group->number);
    if (!can_host(node, &home->spec) || !member_make(node, &home->member, &home->spec, seed)) {
        heap_free(node->heap, home);
        return NULL;
    }
    home->member.home = home;
    home->member.sessions.level = member_first_level(&home->member);
    insert(node, &home->member);
    if (node->observer.succeeded != NULL && member_has_core(&home->member))
        node->observer.succeeded(node->observer.context, group->number, home->member.spec);
    return &home->member;
}

bool node_group_was_lost(const struct node *node, uint32_t number)
{
    const struct directory_group *group = directory_find_number(&node->directory, number);
    return group != NULL && group->created <= node->first_from;
}

bool member_is_lost_for_good(const struct member *member)
{
    return member->home != NULL && member->protocol->traits.quorum == NULL &&
           node_group_was_lost(member->node, member->spec->group);
}

bool member_may_be_outdated(const struct member *member, const struct identity *identity)
{
    return identity->forgot || (!identity->initialised && member_is_lost_for_good(member));
}

static enum start_kind restore_undecided(struct member *member)
{
    enum start_kind kind = node_restore_late(member->node, member);
    return member_may_be_outdated(member, &member->node->identity) ? START_AMNESIAC : kind;
}

bool node_group_is_leaving(const struct node *node, uint32_t group)
{
    for (uint32_t i = 0; i < hosting_of(node)->leaving_count; i++)
        if (hosting_of(node)->leaving[i]->spec->group == group)
            return true;
    return false;
}

void member_prepare_start(struct member *member, enum start_kind kind)
{
    struct node *node = member->node;
    uint32_t group = member->spec->group;
    member->start = (struct event_start){
        .kind = kind, .incarnation = node->incarnation, .position = wal_next_position(node->wal, group) - 1};
    member->stored_told = wal_stored_position(node->wal, group);
    member->room_told = wal_room(node->wal);
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (node->peers[i].connected)
            member_tell_peer(member, node->peers[i].id, PEER_CONNECTED);
}

/* A new member, which has nothing on the disk, unless its note was lost. */
bool node_add_group(struct node *node, const struct directory_group *group)
{
    if (node_group_is_leaving(node, group->number))
        return false;
    struct member *member = node_host_group(node, group);
    if (member == NULL)
        return false;
    enum start_kind kind = group->created <= node->first_from ? START_AMNESIAC : START_FIRST;
    if (node_is_undecided(node, group->number))
        kind = restore_undecided(member);
    else
        member_go_on_from_known(member);
    member_prepare_start(member, kind);
    return true;
}

/* ---- dropping ---- */

void node_forget_group_files(struct node *node, uint32_t group)
{
    /* A file that stays because the disk fails is removed at the next start. */
    (void)checkpoint_remove_all(node->disk, group);
    wal_forget(node->wal, group);
}

static void member_end(struct member *member)
{
    struct node *node = member->node;
    uint32_t group = member->spec->group;
    void *home = member->home;
    member_close_files(member);
    member_free(member);
    heap_free(node->heap, home);
    if (!node_has_suspended(node, group))
        node_forget_group_files(node, group);
}

void node_drop_member(struct node *node, uint32_t place)
{
    struct member *member = node->members[place];
    invariant(member->home != NULL, "only members of the directory are dropped");
    for (uint32_t i = place; i + 1 < node->member_count; i++)
        node->members[i] = node->members[i + 1];
    node->member_count--;
    node_keep_hosted(node); /* so that the inventory tells what remains of it in the log from a current copy */
    node->hosting_changes++;
    node_awake_remove(member);
    member_requests_drop(member);
    member_tell_dropped(member);
    if (!disk_holds(member))
        member_end(member);
    else
        invariant(array_append(node->heap, &hosting_of(node)->leaving, &hosting_of(node)->leaving_count,
                               &hosting_of(node)->leaving_capacity, member),
                  "the list of groups has room in the node's heap");
}

void node_end_leaving(struct node *node)
{
    for (uint32_t i = hosting_of(node)->leaving_count; i > 0; i--) {
        if (disk_holds(hosting_of(node)->leaving[i - 1]))
            continue;
        member_end(hosting_of(node)->leaving[i - 1]);
        hosting_of(node)->leaving[i - 1] = hosting_of(node)->leaving[--hosting_of(node)->leaving_count];
    }
}

void node_leaving_complete(struct node *node, uint64_t token, int status)
{
    for (uint32_t i = 0; i < hosting_of(node)->leaving_count; i++) {
        struct member *member = hosting_of(node)->leaving[i];
        if (member->checkpointing.writer != NULL)
            (void)checkpoint_complete(member->checkpointing.writer, token, status);
        else if (member->adopting.writer != NULL)
            (void)checkpoint_complete(member->adopting.writer, token, status);
    }
}
