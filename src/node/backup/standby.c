/* Where a standby's last point is, and what must wait so that it stays (standby.h). */
#include "node/backup/backup_rules.h"
#include "node/backup/former.h"
#include "node/backup/marker_internal.h"
#include "node/backup/standby_point.h"
#include "storage/checkpoint_point.h"

enum { PATIENCE_INTERVALS = 3, LOOK_MS = 100, LONG_LOGS = 4 };

static const struct directory *directory_of(const struct member *member)
{
    return kv_groups_directory(member->service, member->service_self);
}

/* ---- is there a point in the streams? ----
 *
 * The answer may be no although there is one, but yes only where tools/backup/points.c finds it. */

void member_note_whole_round(struct member *member)
{
    struct whole_rounds *rounds = &marking_of(member)->rounds;
    uint64_t round = marking_of(member)->last.round;
    if (!member->has_stream || !member->role->is_fed || !member->role->holds_copy)
        return;
    uint64_t version = member->spec->group == 0 && directory_of(member) != NULL ? directory_of(member)->version : 0;
    bool alike = version == rounds->directory_version && member_slots_end(member) == rounds->slots_end;
    rounds->bits = (alike ? rounds_seen_from(round, rounds->newest, rounds->bits) : 0) | 1;
    rounds->newest = round;
    rounds->position = wal_next_position(member->node->wal, member->spec->group) - 1;
    rounds->directory_version = version;
    rounds->slots_end = member_slots_end(member);
}

/* Leaves in `common` only the rounds that are also whole and durable in that group. */
static void intersect(struct whole_rounds *common, const struct node *node, uint32_t group)
{
    const struct member *member = node_member_of(node, group);
    const struct whole_rounds *own = member != NULL ? &marking_of(member)->rounds : NULL;
    if (own == NULL || member->adopting.phase != ADOPT_NONE || wal_stored_position(node->wal, group) < own->position ||
        own->slots_end != directory_slots_end(directory_of(node->members[0]), group)) {
        common->bits = 0;
        return;
    }
    uint64_t newest = own->newest < common->newest ? own->newest : common->newest;
    common->bits = rounds_seen_from(newest, common->newest, common->bits);
    common->bits &= rounds_seen_from(newest, own->newest, own->bits);
    common->newest = newest;
    common->lost = own->lost > common->lost ? own->lost : common->lost;
}

/* 0: there is none. */
static uint64_t latest_round(const struct node *node)
{
    const struct directory *directory = directory_of(node->members[0]);
    struct whole_rounds common = marking_of(node->members[0])->rounds;
    if (directory == NULL || directory->version != common.directory_version)
        return 0;
    intersect(&common, node, 0);
    for (uint32_t i = 0; i < directory->count && common.bits != 0; i++)
        if (group_is_in_points(&directory->groups[i]))
            intersect(&common, node, directory->groups[i].number);
    if (common.bits == 0)
        return 0;
    uint64_t latest = common.newest - (uint64_t)__builtin_ctzll(common.bits);
    return latest > common.lost ? latest : 0;
}

/* While the first group is alone, each of its states is a point. */
static bool is_durably_alone(struct member *first)
{
    struct whole_rounds *rounds = &marking_of(first)->rounds;
    const struct wal *wal = first->node->wal;
    if (first->state_index == 0 || first->adopting.phase != ADOPT_NONE ||
        marking_of(first)->last.phase == MARKER_OPEN ||
        (directory_of(first) != NULL && directory_needs_markers(directory_of(first))))
        rounds->alone_from = 0;
    else if (rounds->alone_from == 0)
        rounds->alone_from = wal_next_position(wal, first->spec->group);
    return rounds->alone_from != 0 && wal_stored_position(wal, first->spec->group) + 1 >= rounds->alone_from;
}

static bool has_point_after(struct node *node, uint64_t round)
{
    return is_durably_alone(node->members[0]) || latest_round(node) > round;
}

void member_standby_save_begun(struct member *member)
{
    struct whole_rounds *rounds = &marking_of(member)->rounds;
    rounds->saving = marking_of(member)->last.round;
    rounds->alone_from = 0;
    rounds->waits_ns = 0;
}

/* ---- the point's place ---- */

static bool is_standby(const struct node *node)
{
    const struct replica *own = node_replica(node, node->options->id);
    if (!node_is_replica(node, node->options->id) || rule_is_off(node->members[0]->spec, STANDBY_POINT_NOT_KEPT))
        return false;
    for (uint32_t i = 0; i < node->directory.count; i++)
        if (group_is_in_points(&node->directory.groups[i]) && !replica_copies(own, &node->directory.groups[i]))
            return false;
    return true;
}

static void remove_file(struct node *node, enum point_place place)
{
    node_lending_end(node);
    (void)checkpoint_remove_all(node->disk, CHECKPOINT_POINT_GROUP); /* else at the next start */
    backups_of(node)->standby.place = place;
}

static void give_up(struct node *node, int error)
{
    node_find(node,
              "this replica cannot keep its last point (%s), so until it has the next one, `lockstep recover "
              "--promote` takes its directory only with --latest",
              error_text(error));
    remove_file(node, POINT_NOWHERE);
}

/* After a start. Streams that are not empty are taken to have a point. */
static void find_place(struct node *node)
{
    if (backups_of(node)->standby.place != POINT_UNKNOWN)
        return;
    int error = node_point_read(node, 0, 0, &(struct buffer){0});
    if (error == OK || error == ERROR_BUSY || error == ERROR_NO_MEMORY)
        backups_of(node)->standby.place = POINT_IN_FILE;
    else
        remove_file(node, node->members[0]->state_index > 0 ? POINT_IN_STREAMS : POINT_NOWHERE);
}

/* The round reaches the disk with the next inventory, which any loss of a stream brings about. While the file is there,
 * the streams' points are not kept, so they do not count. */
static void note_point(struct node *node)
{
    uint64_t round = backups_of(node)->standby.place == POINT_IN_STREAMS ? latest_round(node) : 0;
    if (round > node->inventory.point_round)
        node->inventory.point_round = round;
}

uint64_t node_point_round(const struct node *node)
{
    return node->inventory.point_round;
}

bool node_point_is_in_file(const struct node *node)
{
    return backups_of(node)->standby.place == POINT_IN_FILE;
}

static void drive_copy(struct node *node)
{
    int result = point_copy_turn(node);
    if (result < 0)
        give_up(node, result);
    else if (result > 0)
        backups_of(node)->standby.place = POINT_IN_FILE;
}

/* Such a group has its old point until it asks again. Without the file it would then have to wait for another one. */
static bool adoption_is_due(const struct node *node)
{
    for (uint32_t i = 0; i < node->member_count; i++)
        if (marking_of(node->members[i])->rounds.stuck_at > node->members[i]->state_index)
            return true;
    return false;
}

void node_standby_turn(struct node *node)
{
    struct standby *standby = &backups_of(node)->standby;
    if (standby->place == POINT_BEING_COPIED) {
        drive_copy(node);
        return;
    }
    if (standby->look_ns > node->now_ns || node_replica(node, node->options->id) == NULL)
        return;
    standby->look_ns = node->now_ns + LOOK_MS * NS_PER_MS;
    find_place(node);
    if (!is_standby(node)) {
        if (standby->place != POINT_NOWHERE)
            remove_file(node, POINT_NOWHERE);
    } else if (standby->place != POINT_IN_STREAMS && !adoption_is_due(node) && has_point_after(node, 0)) {
        remove_file(node, POINT_IN_STREAMS);
    } else if (standby->place == POINT_IN_FILE && wal_is_short(node->wal)) { /* or it would never get another point */
        give_up(node, ERROR_NO_SPACE);
    }
    note_point(node);
}

/* ---- waiting ---- */

/* Without writes no round comes by itself. After one that has failed, the leaders know best when to try again. */
static void ask_for_round(struct node *node)
{
    const struct marking *first = marking_of(node->members[0]);
    struct standby *standby = &backups_of(node)->standby;
    if (!marker_is_whole(&first->last) || first->begin_ns > node->now_ns || standby->ask_ns > node->now_ns)
        return;
    standby->ask_ns = node->now_ns + marker_interval_ns(node->directory.count);
    (void)node_marker_ask(node, first->last.round + 1, MARKER_HOLD_MS);
}

/* Many groups take turns with their checkpoints, so the log can grow although none of them waits for long. */
static bool waits_for_round(struct member *member)
{
    struct node *node = member->node;
    struct whole_rounds *rounds = &marking_of(member)->rounds;
    uint64_t log_bytes = node->options->log_bytes;
    if (rounds->waits_ns == 0)
        rounds->waits_ns = node->now_ns;
    if (node->now_ns - rounds->waits_ns > PATIENCE_INTERVALS * marker_interval_ns(node->directory.count) ||
        wal_is_short(node->wal) ||
        (log_bytes > 0 && wal_cut(node->wal, member->spec->group, LONG_LOGS * log_bytes + node_data_bytes(node), 0)))
        return false;
    ask_for_round(node);
    return true;
}

static bool must_wait(struct member *member, enum stream_loss loss)
{
    struct node *node = member->node;
    struct standby *standby = &backups_of(node)->standby;
    find_place(node);
    if (standby->place == POINT_NOWHERE && !adoption_is_due(node) && has_point_after(node, 0)) /* since the last look */
        standby->place = POINT_IN_STREAMS;
    note_point(node);
    /* Otherwise checkpoints that come more often than rounds could keep it from ever having a point. */
    if (standby->place == POINT_NOWHERE)
        return loss == STREAM_CUT && waits_for_round(member);
    if (standby->place == POINT_IN_FILE && member->cutting.failures > 1) /* the file takes the room that it needs */
        give_up(node, ERROR_NO_SPACE);
    if (standby->place != POINT_IN_STREAMS)
        return standby->place == POINT_BEING_COPIED;
    if (loss != STREAM_REPLACED && has_point_after(node, loss == STREAM_CUT ? marking_of(member)->rounds.saving : 0))
        return false;
    if (loss != STREAM_REPLACED && waits_for_round(member))
        return true;
    if (rule_is_off(member->spec, STANDBY_POINT_NOT_COPIED))
        return false;
    int error = point_copy_begin(node);
    if (error == OK)
        standby->place = POINT_BEING_COPIED;
    else
        give_up(node, error);
    return error == OK;
}

bool member_keeps_point(struct member *member, enum stream_loss loss)
{
    struct whole_rounds *rounds = &marking_of(member)->rounds;
    if (loss == STREAM_REPLACED)
        rounds->stuck_at = member->state_index + 1;
    if (member->has_stream && member->role->is_fed && member->role->holds_copy && member->state_index > 0 &&
        is_standby(member->node) && must_wait(member, loss))
        return true;
    if (loss == STREAM_CUT)
        rounds->lost = rounds->saving;
    if (loss != STREAM_DROPPED) /* of several dropped groups, each is asked until none waits */
        rounds->waits_ns = 0;
    return false;
}
