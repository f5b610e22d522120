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
 * once and noted some seconds later, together. A node that starts without them finds them in its first group again.
 *
 * Has a new member forgotten promises? Numbers of groups are never used again, so a node that kept its disk has never
 * been in a group that is new to its note: START_FIRST. A node that lost its disk may have been in any group that was
 * created up to the moment at which it was filled from the others: those members start amnesiac. `first_from` in the
 * note is that bound: the last index of default's log when its member counted again, and "no bound yet" before.
 *
 * If the note itself is lost, the groups that have something on the disk are undecided: neither hosted nor forgotten,
 * until the directory has come to the number of the youngest of them. Since numbers only rise, it then lists each of
 * them or it was dropped. Members are restored from the disk then; those of which there is nothing start amnesiac.
 * A node that is alone first executes its whole log, since it would take the remains of a dropped group for a loss.
 * It may have lost the commands that created some of them. It gives those groups up.
 *
 * A suspended member (node/node_suspended.h) stays in the note, so the next start restores it like any other. Its files
 * go only when its group is dropped, or this node has lost its seat. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/hash.h"
#include "base/panic.h"
#include "base/time.h"
#include "node/directory/directory.h"
#include "node/directory/directory_rules.h"
#include "node/gateway/gateway.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_start.h"
#include "node/memory/suspend.h"
#include "node/node_copy.h"
#include "node/part.h"
#include "node/succession/succession.h"
#include "protocol/registry.h"
#include "service/directory/directory_shards.h"
#include "service/registry.h"
#include "storage/note.h"

enum { RETRY_S = 1, LAZY_S = 5, NOTE_HEAD_SIZE = 8 };

static const char note_name[] = "groups";

/* Only the first group's roster has addresses. */
enum { LATER_ROSTER_BYTES_MAX = ROSTER_BYTES_MAX - ROSTER_SEATS_MAX * ROSTER_ADDRESS_SIZE };
_Static_assert(NOTE_HEAD_SIZE + DIRECTORY_BYTES_MAX + ROSTER_BYTES_MAX + FOLLOWERS_BYTES_MAX +
                       NODE_MEMBERS_MAX * (LATER_ROSTER_BYTES_MAX + 32) <=
                   NOTE_BYTES_MAX,
               "all but the chains of rosters fits");

struct hosting {
    bool groups_undone; /* the note could not be written, or not all of it be done */
    int64_t groups_again_ns;
    int64_t lazy_ns;         /* when changes are noted that concern other nodes alone; 0: there are none */
    int64_t suspended_ns;    /* when the suspended members are looked at again */
    uint64_t resumed_count;  /* in this start */
    uint64_t replay_end;     /* with undecided groups: the last index of the first group's log when that started */
    struct member **leaving; /* dropped, but the disk still reads their memory */
    uint32_t leaving_count, leaving_capacity;
};

static inline struct hosting *hosting_of(const struct node *node)
{
    return node->parts[PART_directory];
}

/* ---- the note ---- */

bool node_has_directory(const struct node *node)
{
    return node->options->groups_max > 0 && !node_learns_directory(node);
}

static bool has_new_prefix(const struct directory *directory, const struct directory *noted)
{
    for (uint32_t i = 0; i < directory->count; i++)
        if (directory->groups[i].prefix_size > 0 && directory_find_number(noted, directory->groups[i].number) == NULL)
            return true;
    return false;
}

static int write_note(struct node *node, const struct directory *directory, uint64_t first_from)
{
    struct buffer bytes = {.heap = node->heap};
    int error = ERROR_NO_MEMORY;
    size_t size = directory_size(directory);
    size_t room = node->identity.level >= LEVEL_TRANSACTIONS ? NOTE_BYTES_MAX : NOTE_BYTES_FEW;
    if (buffer_grow(&bytes, NOTE_HEAD_SIZE) != NULL && node_known_note(node, &bytes, room > size ? room - size : 0) &&
        buffer_reserve(&bytes, size)) {
        store_u64(bytes.data, first_from);
        bytes.size += directory_encode(directory, bytes.data + bytes.size);
        bool skips = directory->count > 0 && rule_is_off(&node->options->groups[0], RULE_GROUPS_RECORDED);
        error = skips ? OK
                      : note_write(node->disk, node->heap, note_name, node->options->cluster, node->options->id,
                                   buffer_span(&bytes));
    }
    buffer_free(&bytes);
    if (error != OK)
        return error;
    bool moves_keys = has_new_prefix(directory, &node->directory);
    uint32_t first_shard = directory_slot_owner(&node->directory, 0);
    if (!directory_copy(&node->directory, directory))
        return ERROR_NO_MEMORY;
    /* A node that has found the first shard before it is listed stays sharded, since it may have remote members. */
    directory_follow_heir(&node->directory, first_shard);
    if (moves_keys) /* the new group hides what caches have of its keys, and may be at other nodes */
        member_notices_dropped(node->members[0]);
    node->first_from = first_from;
    hosting_of(node)->lazy_ns = 0;
    node_known_noted(node);
    return OK;
}

int node_groups_read(struct node *node)
{
    struct buffer bytes = {.heap = node->heap};
    int error = note_read(node->disk, note_name, node->options->cluster, node->options->id, &bytes);
    struct span rest = buffer_span(&bytes);
    if (error == OK && (span_take(&rest, NOTE_HEAD_SIZE) == NULL || !node_known_recall(node, &rest) ||
                        !directory_decode(rest, &node->directory)))
        error = ERROR_CORRUPT;
    if (error == OK)
        node->first_from = load_u64(bytes.data);
    buffer_free(&bytes);
    return error;
}

/* A roster that is noted along the way may give this node a seat or take one, which the next turn must act on. */
int node_groups_note(struct node *node, uint64_t first_from)
{
    hosting_of(node)->groups_undone |= node_has_directory(node) && !node_known_is_noted(node);
    return write_note(node, &node->directory, first_from);
}

int node_groups_found(struct disk *disk, struct heap *heap, uint64_t tag, uint32_t id,
                      const struct directory *directory)
{
    struct buffer bytes = {.heap = heap};
    if (!buffer_reserve(&bytes, NOTE_HEAD_SIZE + directory_size(directory)))
        return ERROR_NO_MEMORY;
    store_u64(bytes.data, 0);
    bytes.size = NOTE_HEAD_SIZE + directory_encode(directory, bytes.data + NOTE_HEAD_SIZE);
    int error = note_write(disk, heap, note_name, tag, id, buffer_span(&bytes));
    buffer_free(&bytes);
    return error;
}

/* ---- members of the directory ---- */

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
        .first_slot = group->shard.first_slot};
    if (directory_is_shard(group)) /* it begins as a copy of the first group's state */
        memcpy(home->spec.hash_key, first->hash_key, sizeof first->hash_key);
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
    uint32_t place = node->member_count++;
    for (; place > 1 && node->members[place - 1]->spec->group > member->spec->group; place--)
        node->members[place] = node->members[place - 1];
    node->members[place] = member;
    node->hosting_changes++;
    node_awake_add(member);
}

uint64_t node_group_seed(uint64_t seed, uint32_t group)
{
    return hash_mix(seed, group);
}

struct member *node_host_group(struct node *node, const struct directory_group *group)
{
    if (node->member_count == NODE_MEMBERS_MAX) return NULL;
    struct home *home = heap_alloc_zero(node->heap, sizeof *home);
    if (home == NULL) return NULL;
    home->group = *group;
    fill_spec(node, home);
    uint64_t seed = node_group_seed(node->options->seed, group->number);
    if (!can_host(node, &home->spec) || !member_make(node, &home->member, &home->spec, seed)) {
        heap_free(node->heap, home);
        return NULL;
    }
    home->member.home = home;
    home->member.sessions.level = node->identity.birth_level;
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

/* ---- when the note was lost ---- */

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

static uint64_t last_index_of(const struct member *member)
{
    struct member_status status;
    member_status(member, &status);
    return status.last_index;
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
static bool is_news(const struct node *node, const struct directory *directory)
{
    return directory != NULL && directory->version > node->directory.version && decides(node, directory) &&
           !awaits_replay(node);
}

static enum start_kind restore_undecided(struct member *member)
{
    enum start_kind kind = node_restore_late(member->node, member);
    return member_may_be_outdated(member, &member->node->identity) ? START_AMNESIAC : kind;
}

static bool is_leaving(const struct node *node, uint32_t group)
{
    for (uint32_t i = 0; i < hosting_of(node)->leaving_count; i++)
        if (hosting_of(node)->leaving[i]->spec->group == group)
            return true;
    return false;
}

static void prepare_start(struct member *member, enum start_kind kind)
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
static bool add_group(struct node *node, const struct directory_group *group)
{
    if (is_leaving(node, group->number))
        return false;
    struct member *member = node_host_group(node, group);
    if (member == NULL)
        return false;
    enum start_kind kind = group->created <= node->first_from ? START_AMNESIAC : START_FIRST;
    if (node_is_undecided(node, group->number))
        kind = restore_undecided(member);
    else
        member_go_on_from_known(member);
    prepare_start(member, kind);
    return true;
}

bool node_groups_salvage(struct node *node, const struct directory *directory)
{
    if (node->undecided_count == 0)
        return true;
    if (!directory_copy(&node->directory, directory))
        return false;
    for (uint32_t i = 0; i < node->directory.count && !node->failed; i++) {
        const struct directory_group *group = &node->directory.groups[i];
        if (node_is_undecided(node, group->number) && !add_group(node, group))
            node_fail(node, "group %s cannot be restored: this build lacks its protocol or service, or memory is short",
                      group->name, OK);
    }
    return !node->failed;
}

/* ---- dropping ---- */

static bool disk_holds(const struct member *member)
{
    return (member->checkpointing.writer != NULL && checkpoint_busy(member->checkpointing.writer)) ||
           (member->adopting.writer != NULL && checkpoint_busy(member->adopting.writer));
}

static void forget_files(struct node *node, uint32_t group)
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
        forget_files(node, group);
}

static void drop_member(struct node *node, uint32_t place)
{
    struct member *member = node->members[place];
    invariant(member->home != NULL, "only members of the directory are dropped");
    for (uint32_t i = place; i + 1 < node->member_count; i++) node->members[i] = node->members[i + 1];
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

static void end_leaving(struct node *node)
{
    for (uint32_t i = hosting_of(node)->leaving_count; i > 0; i--) {
        if (disk_holds(hosting_of(node)->leaving[i - 1]))
            continue;
        member_end(hosting_of(node)->leaving[i - 1]);
        hosting_of(node)->leaving[i - 1] = hosting_of(node)->leaving[--hosting_of(node)->leaving_count];
    }
}

static void node_leaving_complete(struct node *node, uint64_t token, int status)
{
    for (uint32_t i = 0; i < hosting_of(node)->leaving_count; i++) {
        struct member *member = hosting_of(node)->leaving[i];
        if (member->checkpointing.writer != NULL)
            (void)checkpoint_complete(member->checkpointing.writer, token, status);
        else if (member->adopting.writer != NULL)
            (void)checkpoint_complete(member->adopting.writer, token, status);
    }
}

/* ---- suspending ---- */

static void put_aside(struct member *member, struct node_suspended suspended)
{
    struct node *node = member->node;
    invariant(array_append(node->heap, &node->suspended, &node->suspended_count, &node->suspended_capacity, suspended),
              "the list of groups has room in the node's heap");
    uint32_t place = 1;
    while (node->members[place] != member)
        place++;
    drop_member(node, place);
}

static uint64_t bytes_of(const struct member *member)
{
    return member->started ? member->service->bytes_used(member->service_self) : heap_used(member->service_heap);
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
    return listed != NULL && node_is_to_host(node, listed) && !node->arriving && !is_leaving(node, suspended->group) &&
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
    prepare_start(member, has_forgotten ? START_AMNESIAC : restoring.has_state ? START_RESTARTED : START_FIRST);
    member->counts.last_id = member->start.numbers_from = ++hosting_of(node)->resumed_count << NUMBER_BITS;
    node_find(node, "group %s is no longer suspended here, since there is room for it again", member->spec->name);
    hosting_of(node)->suspended_ns = node->now_ns; /* there may be room for another */
}

static void drop_suspended(struct node *node, uint32_t place)
{
    uint32_t group = node->suspended[place].group;
    node->suspended[place] = node->suspended[--node->suspended_count];
    node->hosting_changes++;
    node_has_left_group(node, group);
    node_keep_hosted(node);
    if (!is_leaving(node, group))
        forget_files(node, group);
}

static void suspend_turn(struct node *node)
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

/* ---- following the directory ---- */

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
    if (node->first_from != FIRST_FROM_UNKNOWN) return node->first_from;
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
            drop_member(node, i - 1);
    for (uint32_t i = node->suspended_count; i > 0; i--)
        if (!concerns(node, directory_find_number(&node->directory, node->suspended[i - 1].group)))
            drop_suspended(node, i - 1);
    bool all = true;
    for (uint32_t i = 0; i < node->directory.count; i++) {
        const struct directory_group *group = &node->directory.groups[i];
        if (!concerns(node, group) || node_member_of(node, group->number) != NULL ||
            node_has_suspended(node, group->number))
            continue;
        if (!add_group(node, group) || node->failed)
            all = false;
    }
    for (uint32_t i = 0; all && i < node->undecided_count; i++)
        if (node_member_of(node, node->undecided[i]) == NULL && !node_has_suspended(node, node->undecided[i]))
            forget_files(node, node->undecided[i]);
    if (all)
        node->undecided_count = 0;
    return all;
}

static bool is_same_shard(const struct directory_group *group, const struct directory_group *other)
{
    return other != NULL && group->shard.standing == other->shard.standing &&
           group->shard.end_slot == other->shard.end_slot;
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
    bool newer = is_news(node, directory);
    uint64_t bound = bound_of_promises(node);
    if (newer && concerns_others_alone(node, directory) && directory_copy(&node->directory, directory)) {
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
        if (write_note(node, newer ? directory : &node->directory, bound) != OK) {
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
static const struct directory *directory_kept(struct node *node, const struct directory *directory)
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

static void node_groups_turn(struct node *node)
{
    suspend_turn(node);
    if (node->failed)
        return;
    if (node_learns_directory(node)) follow_heard(node);
    if (!node_has_directory(node)) {
        if (node_known_note_ns(node) <= node->now_ns && node_groups_note(node, node->first_from) != OK)
            node_known_note_later(node, node->now_ns + RETRY_S * NS_PER_S);
        return;
    }
    const struct member *first = node->members[0];
    if (hosting_of(node)->leaving_count > 0)
        end_leaving(node);
    if (node->undecided_count > 0 && first->started && hosting_of(node)->replay_end == 0)
        hosting_of(node)->replay_end = last_index_of(first);
    follow(node, directory_kept(node, kv_groups_directory(first->service, first->service_self)));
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
    return is_news(node, directory) && hosting_of(node)->groups_again_ns <= node->now_ns;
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

/* ---- looking in ---- */

/* ---- the part ---- */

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
